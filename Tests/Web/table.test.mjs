import assert from "node:assert/strict";
import test from "node:test";

import "./browser.mjs";
import {parseTable} from "../../Sources/Web/app/files/table.js";

for (const [title, text, rows, name = "a.csv"] of [
    ["quotes protect delimiters and line breaks", 'a,"b;;"\r\n"c,\n""",";;"\r\n', [["a", "b;;"], ['c,\n"', ";;"]]],
    ["decimal commas don't split cells", "a;b\n1,50;x", [["a", "b"], ["1,50", "x"]]],
    ["nor do they without a header", "1,5;2,5\n3,5;4,5", [["1,5", "2,5"], ["3,5", "4,5"]]],
    ["a stray semicolon is no delimiter", "a,b\nc;d,e", [["a", "b"], ["c;d", "e"]]],
    ["TSV has tabs", "a,b\nc,d\te", [["a,b", ""], ["c,d", "e"]], "a.TSV"],
    ["a row may be wider than the first", "title\na;b", [["title", ""], ["a", "b"]]],
    ["a byte order mark may precede a quote", '\ufeff"a,b",c', [["a,b", "c"]]],
    ["Excel may name the delimiter", "sep=,\na;b,c", [["a;b", "c"]]],
    ["an empty file has no rows", "", []],
]) {
    test(title, async () => assert.deepEqual(await parseTable(text, name, true), {rows, isTruncated: false}));
}

test("a row that was cut is dropped", async () => {
    for (const rest of ["c,12", 'c,"d\ne\n']) {
        assert.deepEqual(await parseTable(`a,b\n${rest}`, "a.csv", false), {rows: [["a", "b"]], isTruncated: true});
    }
});

test("rows, columns and cells are limited", async () => {
    for (const [size, expected] of [[[2_000, 2], [2_000, 2, false]], [[2_001, 2], [2_000, 2, true]],
        [[1, 101], [1, 100, true]], [[400, 100], [300, 100, true]]]) {
        const {rows, isTruncated} = await parseTable(`${",".repeat(size[1] - 1)}\n`.repeat(size[0]), "a.csv", true);
        assert.deepEqual([rows.length, rows[0].length, isTruncated], expected);
    }
});
