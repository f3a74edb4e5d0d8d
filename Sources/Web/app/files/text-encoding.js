// Detects the encoding of a text file.

/** The most that the viewer shows, and that the editor opens. */
export const maxTextBytes = 1_000_000;

const byteOrderMarks = [["utf-8", [0xef, 0xbb, 0xbf]], ["utf-16le", [0xff, 0xfe]], ["utf-16be", [0xfe, 0xff]]];

/** Returns the encoding that a byte order mark names, if there is one. */
export function markedEncoding(bytes) {
    return byteOrderMarks.find(([, mark]) => mark.every((byte, index) => bytes[index] === byte))?.[0];
}

/** Returns the text without a truncated last character, or null for binary content. */
export function decodeText(buffer) {
    const bytes = new Uint8Array(buffer);
    const marked = markedEncoding(bytes);
    if (marked) return new TextDecoder(marked).decode(bytes);
    if (bytes.includes(0)) return null;
    try {
        return new TextDecoder("utf-8", {fatal: true}).decode(bytes, {stream: true});
    } catch {
        // The most common legacy encoding. It accepts every byte.
        return new TextDecoder("windows-1252").decode(bytes);
    }
}
