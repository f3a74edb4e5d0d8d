// What editing a long text costs, in counts.

import assert from "node:assert/strict";
import {Buffer} from "node:buffer";
import test from "node:test";

import {Tab, World} from "./editing-world.mjs";

import {addChange, applyChanges, changesBetween} from "../../Sources/Web/app/editing/changes.js";
import {listDrafts} from "../../Sources/Web/app/editing/drafts.js";
import {replaceRanges} from "../../Sources/Web/app/editing/text-binding.js";
import {encodeDocument, parseDocument} from "../../Sources/Web/app/files/text-document.js";

const linesOf = count => Array.from({length: count}, (_, line) => `${`This is line ${line}.`.padEnd(99, "-")}\n`).join("");

/** Sums `measure(receiver, values, result)` over the calls of a method during a task. */
async function count(owner, name, measure, task) {
    const original = owner[name];
    let sum = 0;
    owner[name] = function (...values) {
        const result = original.apply(this, values);
        sum += measure(this, values, result);
        return result;
    };
    try {
        await task();
    } finally {
        owner[name] = original;
    }
    return sum;
}

/** The part of CodeMirror that `replaceRanges` uses. It counts the lines that it passes. */
class View {
    visits = 0;

    constructor(text) {
        this.lines = text.split("\n");
    }

    lastLine() {
        return this.lines.length - 1;
    }

    getLine(line) {
        this.visits += 1;
        return this.lines[line];
    }

    posFromIndex(ch) {
        let line = 0;
        while (ch > this.getLine(line).length) ch -= this.lines[line++].length + 1;
        return {line, ch};
    }

    replaceRange(insert, from, to) {
        const text = this.lines[from.line].slice(0, from.ch) + insert + this.lines[to.line].slice(to.ch);
        this.lines.splice(from.line, to.line - from.line + 1, ...text.split("\n"));
    }
}

/** Calls `check` with random texts, changes in any order, and the results of making those one by one. */
function forRandomChanges(check) {
    const world = new World("");
    const word = length => Array.from({length: world.below(length)}, () => "ab\n"[world.below(3)]).join("");
    for (let round = 0; round < 1_000; round += 1) {
        const before = word(30);
        let after = before;
        const changes = Array.from({length: 1 + world.below(8)}, () => {
            const [from, insert] = [world.below(after.length + 1), word(5)];
            const to = Math.min(after.length, from + world.below(6));
            after = after.slice(0, from) + insert + after.slice(to);
            return {from, to, insert};
        });
        check(before, changes, after);
    }
}

test("changes in any order apply to a text and to the editor as if one by one", () => {
    forRandomChanges((before, changes, after) => {
        const view = new View(before);
        replaceRanges(view, changes);
        assert.deepEqual([applyChanges(before, changes), view.lines.join("\n")], [after, after]);
    });
});

test("an outside edit of every tenth line passes each of the editor's lines a few times", async () => {
    const world = new World(linesOf(2_000));
    const ada = new Tab(world, "ada");
    await world.run(1_000);
    const view = new View(ada.shown);
    ada.session.addEventListener("text", ({detail}) => replaceRanges(view, detail));
    world.writeOutside(world.text.replaceAll("0.", "0!"));
    ada.session.refresh();
    await world.run(1_000);
    assert.ok(ada.shown === world.text && view.lines.join("\n") === world.text);
    assert.ok(view.visits < 3 * 2_000, `${view.visits} lines`);
});

test("many changes don't build the text anew for each", async () => {
    const text = linesOf(2_000);
    const changes = Array.from({length: 200}, (_, index) => ({from: 1_000 * index, to: 1_000 * index + 1, insert: "t"}));
    for (const list of [changes, [...changes].reverse()]) {
        // A slice refers to its string, but one from a concatenation must first copy that.
        const wholeTexts = await count(String.prototype, "slice", ({length}) => length === text.length, () => applyChanges(text, list));
        assert.ok(wholeTexts <= 2, `${wholeTexts} slices of a whole text`);
    }
});

test("a save of a text with mixed line breaks reads only the changed lines by character", async () => {
    const file = `one\r\n${linesOf(2_000)}`;
    const content = parseDocument(Buffer.from(file), {name: "utf-8"});
    const edit = text => text.replace("line 5.", "line five.").replace("line 1900.", "line.");
    const characters = await count(String.prototype, "codePointAt", () => 1,
        () => assert.ok(Buffer.from(edit(file)).equals(encodeDocument(content, edit(content.text)))));
    assert.equal(characters, 2 * 100);
});

test("changes that are joined or found by comparing give the same text, last change first", () => {
    forRandomChanges((before, changes, after) => {
        const joined = [];
        for (const change of changes) addChange(joined, change);
        for (const list of [joined, changesBetween(before, after)]) {
            assert.equal(applyChanges(before, list), after);
            assert.ok(list.every(({from, to}, index) => from <= to && to <= (list[index - 1]?.from ?? before.length)));
        }
    });
});

const splitLength = task => count(String.prototype, "split", ({length}) => length, task);

test("a comparison looks only at the lines between the first difference and the last", async () => {
    const text = linesOf(2_000);
    const length = await splitLength(() => assert.deepEqual(changesBetween(text, text.replace("line 1000.", "line 1000!")),
        [{from: 100_017, to: 100_018, insert: "!"}]));
    assert.equal(length, 2 * 100);
});

test("the drafts of two who type at both ends of a text take no comparison, and stay short", async () => {
    const world = new World(linesOf(2_000));
    world.refusals.save = 423;
    const [ada, ben] = [new Tab(world, "ada"), new Tab(world, "ben")];
    await world.run(1_000);
    const length = await splitLength(async () => {
        for (let key = 0; key < 10; key += 1) {
            ada.type("a", key);
            ben.type("b");
            await world.run(400);
        }
    });
    assert.equal(length, 0);
    for (const {user, storage, shown} of [ada, ben]) {
        const [{key, text}] = listDrafts(user, storage);
        assert.ok(text === shown && storage.getItem(key).length < 500);
    }
});
