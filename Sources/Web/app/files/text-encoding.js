// Decodes text in the encoding that the server has decided on. See ops/design/encodings.md.

/**
 * @typedef {object} Encoding
 * @property {string} name
 * @property {"mark" | "chosen" | "declared" | "guessed"} source
 * @property {string | null} [upper_half] the characters of the bytes from 0x80, if each character is one byte
 */

/** The most that the viewer shows, and that the editor opens. */
export const maxTextBytes = 1_000_000;

/** @type {Encoding} */
export const utf8 = {name: "utf-8", source: "chosen"};

/**
 * Returns a function that decodes bytes, including a byte order mark. Invalid bytes become U+FFFD.
 *
 * @param {Encoding} encoding
 * @returns {(bytes: Uint8Array, options?: {stream: boolean}) => string}
 */
export function decoderOf({name, upper_half}) {
    if (upper_half) {
        const decoder = new TextDecoder("utf-16le", {ignoreBOM: true});
        return bytes => {
            const units = new DataView(new ArrayBuffer(2 * bytes.length));
            for (let index = 0; index < bytes.length; index += 1) {
                const byte = bytes[index];
                units.setUint16(2 * index, byte < 0x80 ? byte : upper_half.charCodeAt(byte - 0x80), true);
            }
            return decoder.decode(units);
        };
    }
    const decoder = new TextDecoder(name, {ignoreBOM: true});
    return (bytes, options) => decoder.decode(bytes, options);
}

/**
 * Returns the text to show.
 *
 * @param {Uint8Array} bytes
 * @param {Encoding} encoding
 * @param {boolean} isComplete false if the file goes on, so that its last character may be cut
 */
export function decodeText(bytes, encoding, isComplete) {
    return decoderOf(encoding)(bytes, {stream: !isComplete}).replace(/^\ufeff/, "");
}
