import assert from "node:assert/strict";
import test from "node:test";

import {dateFormat} from "../../Sources/Web/app/core/locale.js";
import * as format from "../../Sources/Web/app/core/format.js";

test("sizes have at most three digits", () => {
    assert.deepEqual([0, 999, 1000, 9_949, 9_950, 999_499, 999_500, "9007199254740993"].map(format.size),
        ["0 B", "999 B", "1.0 KB", "9.9 KB", "10 KB", "999 KB", "1.0 MB", "9.0 PB"]);
});

test("counts have thousands separators and a plural", () => {
    assert.deepEqual([0, 1, "1", 1_234_567].map(amount => format.count(amount, "file")),
        ["0 files", "1 file", "1 file", "1,234,567 files"]);
});

test("one item is named and several are counted", () => {
    assert.deepEqual([[{name: "a.txt"}], [{}, {}]].map(format.items), ["“a.txt”", "2 items"]);
});

test("durations use the largest unit", () => {
    assert.deepEqual([0.1, 45, 90, 3_900].map(format.duration), ["1 second", "45 seconds", "2 minutes", "1 h 5 min"]);
});

function setLanguage(language) {
    Object.defineProperty(globalThis, "navigator", {value: {languages: [language]}, configurable: true});
}

test("a malformed language or date doesn't throw", () => {
    setLanguage("en-US@posix");
    assert.deepEqual(["2001-06-01", "999999999-01-01"].map(dateFormat({year: "numeric"})), ["2001", "–"]);
});

test("dates are in local time and in the browser's locale", () => {
    setLanguage("de-DE");
    const time = new Date(2001, 1, 3, 4, 5, 6).toISOString();
    assert.deepEqual([format.date(time), format.fullDate(time), format.exactDate(time)],
        ["03.02.2001", "03.02.2001, 04:05", "03.02.2001, 04:05:06"]);
});
