// Failures that users of other editors have reported, and attacks by a co-editor.

import assert from "node:assert/strict";
import {Buffer} from "node:buffer";
import test from "node:test";

import {listDrafts, removeDrafts} from "../../Sources/Web/app/editing/drafts.js";
import {Socket, Tab, World, Y} from "./editing-world.mjs";

async function open(text) {
    const world = new World(text);
    const [ada, ben] = [new Tab(world, "ada"), new Tab(world, "ben")];
    await world.run(2_000);
    return {world, ada, ben};
}

// https://github.com/nextcloud/text/issues/4078
test("editors without changes take a write from outside without a conflict", async () => {
    const {world, ada, ben} = await open("a");
    ada.type("b");
    await world.run(6_000);
    world.writeOutside("other");
    ada.session.refresh();
    await world.run(3_000);
    assert.deepEqual([ada.shown, ben.shown, ben.state, world.copies.size], ["other", "other", "saved", 0]);
});

// https://github.com/ether/etherpad/issues/4978
test("a character that is composed on a bad connection doesn't stop the exchange", async () => {
    const {world, ada, ben} = await open("ab");
    ada.session.setComposing(true);
    ada.type("´", 1);
    ben.type("1", 0);
    await world.run(100);
    ada.socket.close();
    ben.type("2");
    await world.run(8_000);
    ada.type("é", 1, 2);
    ada.session.setComposing(false);
    await world.run(10_000);
    assert.deepEqual([world.text, ada.shown, ben.shown], Array(3).fill("1aéb2"));
});

// https://github.com/hedgedoc/hedgedoc/issues/6608
test("a tab that returns after a weekend saves what was typed before and after it reconnected", async () => {
    const {world, ada, ben} = await open("a\n");
    ada.setOnline(false);
    ben.type("b\n");
    await world.run(10_000);
    ben.session.close();
    world.time += 3 * 86_400_000;
    ada.type("1", 0);
    ada.setOnline(true);
    ada.session.refresh();
    await world.run(500);
    ada.type("2", 1);
    await world.run(30_000);
    assert.deepEqual([world.text, ada.state, world.copies.size], ["12a\nb\n", "saved", 0]);
});

// https://github.com/hedgedoc/hedgedoc/issues/3894
test("an editor who is refused on reconnecting doesn't stop the others' saves", async () => {
    const {world, ada, ben} = await open("a");
    ada.type("b");
    await world.run(200);
    ada.refusal = 403;
    ada.socket.close();
    ben.type("c");
    await world.run(10_000);
    ben.reload();
    await world.run(1_000);
    assert.deepEqual([world.text, ben.shown, ada.shown, ada.state], ["abc", "abc", "ab", "ended"]);
});

test("a newcomer can't ask an idle editor for text that was deleted before", async () => {
    const {world} = await open("secret");
    world.writeOutside("public");
    const [socket, received] = [new Socket(world, "eve"), []];
    const hello = epoch => socket.send(Buffer.from([0, 0, 0, 0, 99, 0, 0, ...epoch, 0]));
    socket.onmessage = ({data}) => {
        if (typeof data === "string") return;
        const frame = Buffer.from(data);
        // A hello or a welcome reveals the sender's epoch.
        if (received.push(frame) < 100 && frame[6] <= 1) hello(frame.subarray(7, 23));
    };
    await world.run(50);
    hello(Buffer.alloc(16));
    await world.run(30_000);
    assert.deepEqual(["secret", "public"].map(word => Buffer.concat(received).includes(word)), [false, true]);
});

test("a peer can't make others save a NUL, which the server takes for binary content", async () => {
    const {world, ada} = await open("a");
    ada.type("b");
    const [socket, doc] = [new Socket(world, "eve"), new Y.Doc()];
    await world.run(6_000);
    doc.getText("text").insert(0, "\0");
    socket.send(Buffer.from([0, 0, 0, 0, 99, 0, 2, ...world.state.subarray(0, 16), ...Y.encodeStateAsUpdate(doc)]));
    await world.run(6_000);
    assert.equal(world.text, "ab");
});

test("a display name can't pass for another member or a visitor", async () => {
    const {world, ada} = await open("");
    for (const [name, user] of [["ben", "eve"], ["Visitor", "mallory"], ["Visitor", undefined], ["cleo", "cleo"]]) {
        new Socket(world, name).user = user;
        await world.run(200);
    }
    assert.deepEqual(ada.session.peers.map(({name}) => name),
        ["ben (ben)", "ben (eve)", "Visitor (mallory)", "Visitor", "cleo"]);
});

for (const isSignOut of [true, false]) {
    test(`an open editor ${isSignOut ? "doesn't restore the draft that a sign-out removed" : "keeps its draft when the session expires"}`, async () => {
        const {world, ada} = await open("a");
        ada.setOnline(false);
        ada.type("b");
        await world.run(1_000);
        if (isSignOut) removeDrafts("ada", ada.storage);
        ada.session.closeForSignOut();
        ada.session.keepDraft();
        ada.session.close();
        assert.equal(listDrafts("ada", ada.storage).length, isSignOut ? 0 : 1);
    });
}
