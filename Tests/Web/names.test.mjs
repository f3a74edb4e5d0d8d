import assert from "node:assert/strict";
import test from "node:test";

import {foldName, splitName, splitEnding, uniqueName} from "../../Sources/Web/app/files/names.js";

const taken = (...names) => new Set(names.map(foldName));

test("names that differ only in case or normalization are equivalent", () => {
    assert.equal(foldName("Cafe\u0301"), foldName("CAF\u00c9"));
    assert.notEqual(foldName("cafe"), foldName("café"));
});

test("the extension starts at the last dot, unless the name does", () => {
    assert.deepEqual(["a.tar.gz", ".gitignore", "LICENSE"].map(splitName),
        [["a.tar", ".gz"], [".gitignore", ""], ["LICENSE", ""]]);
});

test("a taken name gets the first free number before its extension", () => {
    assert.equal(uniqueName("a.txt", taken("b.txt")), "a.txt");
    assert.equal(uniqueName("a.txt", taken("A.TXT", "a (2).txt")), "a (3).txt");
    assert.equal(uniqueName("a (2).txt", taken("a (2).txt")), "a (3).txt");
});

test("a numbered name is cut to 255 bytes between characters", () => {
    const name = `${"🦊".repeat(62)}.txt`;
    assert.equal(uniqueName(name, taken(name)), `${"🦊".repeat(61)} (2).txt`);
});

test("a long name keeps its ending, and is never split within a character", () => {
    assert.deepEqual(splitEnding("Holiday in Rome 0042.jpg"), ["Holiday in Rome ", "0042.jpg"]);
    assert.deepEqual(splitEnding("Our family 👨‍👩‍👧.png"), ["Our family 👨‍👩‍👧", ".png"]);
    for (const name of ["plan.txt", "تقرير الميزانية السنوية"]) assert.deepEqual(splitEnding(name), [name]);
});

test("right-to-left text stays in one piece with its numbers", () => {
    for (const stem of ["דוח שנתי לשנת 2024", "חשבונית מספר 123456789", "تقرير الميزانية (2)", "Scan of חוזה 12-2024"]) {
        assert.deepEqual(splitEnding(`${stem}.pdf`), [stem, ".pdf"]);
        assert.deepEqual(splitEnding(`${stem}.tar.gz`), [stem, ".tar.gz"]);
        assert.deepEqual(splitEnding(stem), [stem]);
    }
    assert.deepEqual(splitEnding("סיכום פגישה 1.2.2024"), ["סיכום פגישה 1.2.2024"]);
});
