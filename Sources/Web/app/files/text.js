// Finds out how the text of a file is encoded.

const marks = [["utf-8", [0xef, 0xbb, 0xbf]], ["utf-16le", [0xff, 0xfe]], ["utf-16be", [0xfe, 0xff]]];

/** @returns the text; null where the bytes are none. A character that is cut at the end is left out */
export function decodeText(buffer) {
    const bytes = new Uint8Array(buffer);
    const marked = marks.find(([, mark]) => mark.every((byte, place) => bytes[place] === byte));
    if (marked) return new TextDecoder(marked[0]).decode(bytes);
    if (bytes.includes(0)) return null;
    try {
        return new TextDecoder("utf-8", {fatal: true}).decode(bytes, {stream: true});
    } catch {
        // What older programs write in western Europe and America. It has a character for every byte.
        return new TextDecoder("windows-1252").decode(bytes);
    }
}
