import assert from "node:assert/strict";
import test from "node:test";

import {Selection} from "../../Sources/Web/app/components/selection.js";

const items = text => [...text].map(id => ({id}));
const ids = list => list.map(({id}) => id).join("");

function selectionOf(text) {
    const selection = new Selection();
    selection.show(items(text));
    return selection;
}

test("a range extends from its anchor in either direction", () => {
    const selection = selectionOf("abcde");
    selection.only(2);
    selection.extendTo(4);
    assert.equal(ids(selection.items), "cde");
    selection.extendTo(0);
    assert.equal(ids(selection.items), "abc");
});

test("toggling adds and removes single items", () => {
    const selection = selectionOf("abc");
    for (const index of [0, 2, 1, 0]) selection.toggle(index);
    assert.equal(ids(selection.items), "bc");
});

test("the selection survives reordering and drops items that disappear", () => {
    const selection = selectionOf("abc");
    selection.all();
    selection.show(items("cxa"));
    selection.show(items("cxab"));
    assert.equal(ids(selection.items), "ca");
});

test("when the active item disappears, its neighbour becomes active", () => {
    const selection = selectionOf("abc");
    selection.activate(1);
    const active = ["ac", "a", ""].map(text => (selection.show(items(text)), selection.activeId));
    assert.deepEqual(active, ["c", "a", null]);
});

test("shortcuts act on the active item if nothing is selected", () => {
    const selection = selectionOf("abc");
    selection.activate(1);
    assert.deepEqual([ids(selection.items), ids(selection.itemsForKeys)], ["", "b"]);
});
