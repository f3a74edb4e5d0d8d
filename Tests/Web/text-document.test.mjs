import assert from "node:assert/strict";
import test from "node:test";

import {encodeDocument, parseDocument} from "../../Sources/Web/app/files/text-document.js";

for (const [name, bytes, text] of [
    ["UTF-8 with LF", [0xc3, 0xa9, 10, 0x61], "é\na"],
    ["UTF-8 with a byte order mark and CRLF", [0xef, 0xbb, 0xbf, 0x61, 13, 10], "a\n"],
    ["UTF-16LE", [0xff, 0xfe, 0xe9, 0, 13, 0, 10, 0], "é\n"],
    ["UTF-16BE with a surrogate pair", [0xfe, 0xff, 0xd8, 0x3d, 0xde, 0x00], "😀"],
    ["Windows-1252 with CR", [0xe9, 13, 0xc3], "é\nÃ"],
    ["an empty file", [], ""],
]) {
    test(`${name} is saved as it was read`, () => {
        const content = parseDocument(new Uint8Array(bytes));
        assert.deepEqual([content.text, [...encodeDocument(content)]], [text, bytes]);
    });
}

test("mixed line breaks become the most frequent one", () => {
    assert.equal(parseDocument(new TextEncoder().encode("a\r\nb\nc\r\n")).newline, "\r\n");
});

test("binary content and damaged Unicode can't be edited", () => {
    const inputs = [[0x61, 0], [0xef, 0xbb, 0xbf, 0xff], [0xff, 0xfe, 0x61]];
    assert.deepEqual(inputs.map(bytes => parseDocument(new Uint8Array(bytes))), [null, null, null]);
});

test("a character that the encoding lacks isn't replaced", () => {
    assert.equal(encodeDocument({...parseDocument(new Uint8Array([0xe9])), text: "é→"}), null);
});
