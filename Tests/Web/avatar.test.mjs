import assert from "node:assert/strict";
import {test} from "node:test";

import {initials} from "../../Sources/Web/app/components/avatar.js";

test("initials are whole characters of the first and last word", () => {
    const names = ["ada", "ada.king", "Anna von der Au", "🦊 Bob (Hopper)", "e\u0301mile", "𠮷田", " 🦊 "];
    assert.deepEqual(names.map(name => initials(name).join("")), ["A", "AK", "AA", "BH", "E\u0301", "𠮷", "?"]);
});
