// Converts between a text file and the editor's text, preserving the encoding, byte order mark and line breaks.

import {markedEncoding} from "./text-encoding.js";

/**
 * Returns `{text, encoding, mark, newline}`, or null unless saving would preserve the content. Lines of `text` end in
 * "\n", as in a textarea. If the file mixes line breaks, the most frequent one wins.
 */
export function parseDocument(bytes) {
    const marked = markedEncoding(bytes);
    for (const encoding of marked ? [marked] : ["utf-8", "windows-1252"]) {
        let content;
        try {
            content = new TextDecoder(encoding, {fatal: true}).decode(bytes);
        } catch {
            continue;
        }
        if (content.includes("\0")) return null;
        const counts = {"\n": 0, "\r\n": 0, "\r": 0};
        const text = content.replace(/\r\n?|\n/g, newline => {
            counts[newline] += 1;
            return "\n";
        });
        const newline = Object.keys(counts).reduce((best, other) => counts[other] > counts[best] ? other : best);
        return {text, encoding, mark: marked ? "\ufeff" : "", newline};
    }
    return null;
}

/** Returns the file's bytes, or null if the encoding lacks one of the characters. */
export function encodeDocument({text, encoding, mark, newline}) {
    const content = mark + text.replaceAll("\n", newline);
    if (encoding === "utf-8") return new TextEncoder().encode(content);
    if (encoding === "windows-1252") {
        const characters = new TextDecoder(encoding).decode(Uint8Array.from({length: 256}, (_, byte) => byte));
        const bytes = content.split("").map(character => characters.indexOf(character));
        return bytes.includes(-1) ? null : Uint8Array.from(bytes);
    }
    const view = new DataView(new ArrayBuffer(2 * content.length));
    for (let index = 0; index < content.length; index += 1) {
        view.setUint16(2 * index, content.charCodeAt(index), encoding === "utf-16le");
    }
    return new Uint8Array(view.buffer);
}
