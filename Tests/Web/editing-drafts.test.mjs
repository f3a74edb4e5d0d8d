// The drafts of long texts, which hold only the changes since a snapshot.

import assert from "node:assert/strict";
import {Buffer} from "node:buffer";
import test from "node:test";

import {Storage, Tab, World, Y} from "./editing-world.mjs";

import {listDrafts, removeDrafts} from "../../Sources/Web/app/editing/drafts.js";

const long = Array.from({length: 4_000}, (_, line) => `This is line ${line}.\n`).join("");

async function open(storage = new Storage(), world = new World(long)) {
    const ada = new Tab(world, "ada", storage);
    await world.run(1_000);
    return {world, ada};
}

/** Returns a tab that has a snapshot, a save after it, and unsaved changes in two places after that. */
async function typeOffline(storage = new Storage()) {
    const {world, ada} = await open(storage);
    ada.type("saved ", 0);
    await world.run(3_000);
    ada.setOnline(false);
    ada.type("", 100, 110);
    await world.run(400);
    ada.type("😀 unsaved", 50_000);
    await world.run(300);
    return {world, ada};
}

test("a minute of typing writes a long text to the storage once", async () => {
    const {world, ada} = await open();
    let written = 0;
    ada.storage.setItem = (key, value) => {
        written += value.length;
        ada.storage.set(key, value);
    };
    for (let key = 0; key < 120; key += 1) {
        ada.type("x", 9_000 + key);
        // After each pause, everything is saved and there is no draft.
        await world.run(key % 20 === 19 ? 5_000 : 250);
    }
    assert.ok(written < 3 * long.length, `${written} characters`);
    assert.deepEqual([world.text, listDrafts("ada", ada.storage)], [ada.shown, []]);
    await world.run(30_000);
    assert.equal(ada.storage.size, 0);
});

for (const hasOutsideWrite of [false, true]) {
    test(`a crashed tab's last keystrokes reach ${hasOutsideWrite ? "a conflict copy" : "the file"}`, async () => {
        const {world, ada} = await typeOffline();
        assert.deepEqual(listDrafts("ada", ada.storage).map(({text}) => text), [ada.shown]);
        if (hasOutsideWrite) world.writeOutside("other");
        const next = (await open(new Storage(ada.storage), world)).ada;
        await world.run(40_000);
        assert.deepEqual([world.text, ...world.copies.values()], hasOutsideWrite ? ["other", ada.shown] : [ada.shown]);
        assert.equal(next.storage.size, 0);
    });
}

test("a long text's whole draft, as release 0.3.0 wrote it, opens", async () => {
    const {world, ada} = await open();
    ada.type("saved ", 0);
    await world.run(3_000);
    ada.session.close();
    const doc = new Y.Doc();
    Y.applyUpdate(doc, world.state.subarray(16));
    doc.getText("text").insert(0, "unsaved ");
    const text = `unsaved saved ${long}`;
    ada.storage.setItem("holdfast.draft/ada/0123456789abcdef", JSON.stringify({
        text, epoch: Buffer.from(world.state.subarray(0, 16)).toString(), etag: '"2"',
        state: Buffer.from(Y.encodeStateAsUpdate(doc)).toString("base64"), file: "1", name: "notes.txt",
    }));
    await open(ada.storage, world);
    await world.run(40_000);
    assert.deepEqual([world.text, world.copies.size, ada.storage.size], [text, 0, 0]);
});

test("a draft stays whole if another tab removes its snapshot, or its changes outgrow it", async () => {
    const {world, ada} = await typeOffline();
    const typeEverywhere = () => { for (let place = 0; place < 1_100; place += 1) ada.type("x", 3 * place); };
    for (const change of [() => ada.storage.clear(), typeEverywhere, () => ada.type("long ".repeat(9_000), 7)]) {
        change();
        ada.type("more", 20);
        await world.run(300);
        assert.deepEqual(listDrafts("ada", ada.storage).map(({text}) => text), [ada.shown]);
    }
    assert.equal([...ada.storage.values()].filter(value => value.length > 1_000).length, 1);
});

test("a storage without space for the state still gets the text", async () => {
    const storage = new Storage();
    storage.setItem = (key, value) => {
        if (value.length > 1.5 * long.length) throw new Error("QuotaExceededError");
        storage.set(key, value);
    };
    const {ada} = await typeOffline(storage);
    assert.deepEqual([ada.session.status.isKept, listDrafts("ada", storage)[0].text], [true, ada.shown]);
});

test("no snapshot is left after closing, signing out, or a crash and the next session", async () => {
    const {world, ada} = await open();
    ada.type("saved ", 0);
    await world.run(3_000);
    const [signedOut, crashed] = [new Storage(ada.storage), new Storage(ada.storage)];
    assert.equal(crashed.size, 1);
    ada.session.close();
    removeDrafts("ada", signedOut);
    await open(crashed, world);
    assert.deepEqual([ada.storage.size, signedOut.size, crashed.size], [0, 0, 0]);
});
