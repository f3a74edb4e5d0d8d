import assert from "node:assert/strict";
import test from "node:test";

import "./browser.mjs";
import {matching, sorted} from "../../Sources/Web/app/files/sorting.js";

const file = (name, size = 0, kind = "file") => ({name, size, kind});
const names = files => files.map(({name}) => name);
const byName = {key: "name", isDescending: false};

// This test comes first, because the fast path is used only until the collator exists.
test("the ASCII fast path sorts like Intl.Collator", () => {
    const characters = Array.from({length: 95}, (_, index) => String.fromCharCode(32 + index));
    const all = [...characters.map(character => `a${character}b`), "a 10", "A 2", "a 03", "a", "10", "9"];
    const expected = [...all].sort(new Intl.Collator("en", {numeric: true, sensitivity: "base"}).compare);
    assert.deepEqual(names(sorted(all.map(name => file(name)), byName)), expected);
});

test("accented names sort next to unaccented ones", () => {
    assert.deepEqual(names(sorted([file("z"), file("éa"), file("eb")], byName)), ["éa", "eb", "z"]);
});

test("folders come first in both directions of the name order", () => {
    const files = [file("a"), file("m", 0, "folder"), file("z")];
    assert.deepEqual(names(sorted(files, byName)), ["m", "a", "z"]);
    assert.deepEqual(names(sorted(files, {key: "name", isDescending: true})), ["m", "z", "a"]);
});

test("sizes compare as numbers, and ties stay in ascending name order", () => {
    const files = [file("b", 9), file("c", "10"), file("a", 9)];
    assert.deepEqual(names(sorted(files, {key: "size", isDescending: true})), ["c", "a", "b"]);
});

test("the client's modification time takes precedence over the server's", () => {
    const files = [{name: "a", updated_at: "2020"}, {name: "b", updated_at: "2026", modified_at: "2001"}];
    assert.deepEqual(names(sorted(files, {key: "modified", isDescending: false})), ["b", "a"]);
});

test("a filter needs every word, in any order and case", () => {
    const files = [file("Beach 1.png"), file("Beach 2.png")];
    assert.deepEqual(names(matching(files, " 2  BEACH")), ["Beach 2.png"]);
    assert.deepEqual(matching(files, " "), files);
});
