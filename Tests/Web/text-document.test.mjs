import assert from "node:assert/strict";
import {readFileSync} from "node:fs";
import test from "node:test";

import {encodingGroups} from "../../Sources/Web/app/files/encoding-menu.js";
import {convertToUTF8, encodeDocument, parseDocument} from "../../Sources/Web/app/files/text-document.js";
import {decodeText} from "../../Sources/Web/app/files/text-encoding.js";

/** Bytes are written as strings with one character each. */
const bytesOf = text => Uint8Array.from(Buffer.from(text, "latin1"));
const show = bytes => bytes && Buffer.from(bytes).toString("latin1");

function open(name, bytes) {
    const upper = Uint8Array.from({length: 128}, (_, index) => 0x80 + index);
    const upper_half = name.startsWith("windows") ? new TextDecoder(name).decode(upper) : null;
    return parseDocument(bytesOf(bytes), {name, source: "guessed", upper_half});
}

for (const [title, name, before, edited, after] of [
    ["a byte order mark and CRLF are kept", "utf-8", "\xef\xbb\xbfa\r\n", "b\nc\n", "\xef\xbb\xbfb\r\nc\r\n"],
    ["an empty file takes text", "utf-8", "", "é\n", "\xc3\xa9\n"],
    ["all text can be deleted", "utf-8", "a\r\nb\n", "", ""],
    ["mixed line breaks are kept", "utf-8", "a\r\nb\nc\rd\r\n", "A\nb\nnew\nC\nd\n", "A\r\nb\nnew\r\nC\rd\r\n"],
    ["a lone CR doesn't merge with an LF", "utf-8", "a\rb\n\n", "a\n\n\n", "a\r\r\n\n"],
    ["invalid bytes between two edits are kept", "utf-8", "a\xe8\xaab\xffc", "X\ufffdb\ufffdY", "X\xe8\xaab\xffY"],
    ["the neighbor of an invalid byte can go", "utf-8", "\xe8a b", "\ufffd b", "\xe8 b"],
    ["a moved line keeps its bytes", "utf-8", "\xff1\r\nb\nc\nd\n", "b\nc\nd\n\ufffd1\n", "b\nc\nd\n\xff1\r\n"],
    ["UTF-16 keeps a lone surrogate", "utf-16le", "\xff\xfea\0\0\xd8b\0", "😀\ufffdb", "\xff\xfe\x3d\xd8\0\xde\0\xd8b\0"],
    ["UTF-16BE is written", "utf-16be", "\0a\0\r\0\n", "é\n", "\0\xe9\0\r\0\n"],
    ["Russian is typed into Windows-1251", "windows-1251", "\xec\xe8\xf0", "миры", "\xec\xe8\xf0\xfb"],
    ["each code of a character is kept", "shift_jis", "a\x87\x9a\xfa\x5bb", "あ∵∵髙", "\x82\xa0\x87\x9a\xfa\x5b\xfb\xfc"],
    ["Chinese is typed into GBK", "gb18030", "\xd6\xd0\x94\x39\xfc\x36", "中😀文", "\xd6\xd0\x94\x39\xfc\x36\xce\xc4"],
    ["ISO-2022-JP keeps other lines", "iso-2022-jp", "\x1b$@El\x1b(B\na", "東\na京", "\x1b$@El\x1b(B\na\x1b$B5~\x1b(B"],
    ["Big5 gets the usual code of ten", "big5", "a", "a十", "a\xa4\x51"],
    ["EUC-JP gets no code that iconv misreads", "euc-jp", "a", "a髙", null],
    ["characters that look like a byte order mark are refused", "windows-1251", "a", "яюa", null],
    ["a pasted U+FEFF doesn't become a byte order mark", "utf-8", "a", "\ufeffba", "ba"],
    // microsoft/vscode#49423 stored question marks.
    ["a character that the encoding lacks is refused", "windows-1251", "\xec", "мテ", null],
    ["an invalid byte doesn't swallow a typed letter", "shift_jis", "\x83", "\ufffdA", null],
]) {
    test(title, () => {
        const content = open(name, before);
        assert.equal(show(encodeDocument(content, content.text)), before);
        assert.equal(show(encodeDocument(content, edited)), after);
    });
}

test("converting stores the decoded text with its line breaks", () => {
    const converted = convertToUTF8(open("windows-1251", "\xec\r\n\xe8\n"));
    assert.equal(new TextDecoder().decode(encodeDocument(converted, "м→\nи\n")), "м→\r\nи\n");
});

for (const [title, separator] of [["lines", index => ["\n", "\r\n", "\r"][index % 3]], ["places of one line", () => " "]]) {
    test(`edits in thousands of ${title} keep the bytes between them`, () => {
        const build = word => Array.from({length: 9_000}, (_, index) =>
            `${index % 2 ? word : "old"}${index}${["\x81\xe6", "\x87\x9a", "\xfa\x5b"][index % 7 % 3]}${separator(index)}`).join("");
        const edited = open("shift_jis", build("dull")).text;
        assert.equal(show(encodeDocument(open("shift_jis", build("old")), edited)), build("dull"));
    });
}

test("rewritten paragraphs cost no more than one rewritten text", () => {
    let seed = 1;
    const letter = () => String.fromCharCode(97 + (seed = seed * 48_271 % 0x7fffffff) % 26);
    const build = gap => Array.from({length: 1_000}, () => Array.from({length: 600}, letter).join("")).join(gap);
    const [whole, paragraphs] = [" ", "\n\n"].map(gap => {
        const [content, edited, start] = [open("utf-8", `\xff${build(gap)}`), build(gap), process.cpuUsage()];
        assert.equal(show(encodeDocument(content, edited)), edited);
        return process.cpuUsage(start).user;
    });
    assert.ok(paragraphs < 3 * whole, `${paragraphs} µs against ${whole}`);
});

test("a long paste doesn't disturb the lines after it", () => {
    const pasted = Array.from({length: 5_000}, (_, index) => `${index}\n`).join("");
    const rest = "\xfe\r\n\xff\n\n".repeat(500);
    const content = open("utf-8", `${rest}a`);
    assert.equal(show(encodeDocument(content, `${pasted}${content.text.slice(0, -1)}b`)), `${pasted}${rest}b`);
});

test("a character that is cut at the end of a preview isn't shown", () => {
    const texts = [false, true].map(isComplete => decodeText(bytesOf("\xef\xbb\xbfa\xc3"), {name: "utf-8"}, isComplete));
    assert.deepEqual(texts, ["a", "a\ufffd"]);
});

test("the menu has the server's encodings", () => {
    const source = readFileSync(new URL("../../Sources/Core/Formats/Words/TextEncoding.swift", import.meta.url), "utf8");
    const names = [...source.matchAll(/"""([^"]*)"""/g)].flatMap(([, table]) => table.split(",").map(entry => entry.match(/[\w-]+/)[0]));
    assert.deepEqual(Object.values(encodingGroups).join(" ").toLowerCase().split(" ").sort(), names.sort());
});
