import assert from "node:assert/strict";
import {Buffer} from "node:buffer";
import test from "node:test";

import {listDrafts} from "../../Sources/Web/app/editing/drafts.js";
import {Socket, Storage, Tab, World, Y} from "./editing-world.mjs";

async function open(text, prepare = () => {}) {
    const world = new World(text);
    prepare(world);
    const [ada, ben] = [new Tab(world, "ada"), new Tab(world, "ben")];
    await world.run(1_000);
    return {world, ada, ben};
}

/** Joins as a peer that sends whatever it likes, in the epoch of the stored state. */
async function intrude(world) {
    const socket = new Socket(world, "eve");
    await world.run(100);
    return (type, body) => socket.send(Buffer.from([0, 0, 0, 0, 99, 0, type, ...world.state.subarray(0, 16), ...body]));
}

test("cursors follow the text, and undo takes back only one's own change", async () => {
    const {world, ada, ben} = await open("ab");
    ada.type("1");
    ada.session.select({anchor: 1, head: 2});
    ben.type("2", 0);
    await world.run(200);
    assert.deepEqual(ben.session.peers.map(({name, selection}) => [name, selection]), [["ada", {anchor: 2, head: 3}]]);
    ada.session.undo();
    await world.run(6_000);
    assert.deepEqual([world.text, ada.shown, ben.shown, ada.state, ben.state], ["2ab", "2ab", "2ab", "saved", "saved"]);
});

test("a save is reported before the file's details are read", async () => {
    const {world, ada, ben} = await open("");
    ada.updateFile = () => new Promise(resolve => world.after(10_000, resolve));
    ben.type("b");
    await world.run(15_000);
    assert.deepEqual([world.text, world.counts.saves, ada.state, ben.state], ["b", 1, "saved", "saved"]);
});

test("a member that takes over, and finds that another has saved, goes back to waiting", async () => {
    const {world, ada, ben} = await open("");
    ben.socket.deliver = () => {};
    ben.type("b");
    await world.run(4_500);
    ben.type("c");
    await world.run(1_500);
    // Ada's save, and Ben's refused one.
    assert.deepEqual([world.text, world.counts.saves], ["b", 2]);
    await world.run(10_000);
    assert.deepEqual([world.text, ada.state, ben.state], ["bc", "saved", "saved"]);
});

test("while the drive drops states, a peer that saves in the epoch that I have left doesn't double my text", async () => {
    const {world, ada, ben} = await open("one\ntwo\n", world => { world.hasSpaceForStates = false; });
    ada.type("a", 0);
    ada.session.save();
    await world.run(200);
    ben.type("B");
    await world.run(100);
    ada.type("b", 1);
    ben.socket.close();
    ben.session.refresh();
    await world.run(220);
    ben.setOnline(false);
    await world.run(5_000);
    assert.equal(world.text, "abone\ntwo\nB");
    ben.setOnline(true);
    await world.run(60_000);
    assert.deepEqual([world.text, ada.shown, ben.shown], Array(3).fill("abone\ntwo\nB"));
});

test("a write from outside is merged while two type on one line, and its line breaks stay", async () => {
    const {world, ada, ben} = await open("one\r\ntwo\r\n");
    ada.type("A", 7);
    await world.run(6_000);
    ada.type("a", 8);
    ben.type("b", 4);
    world.writeOutside("zero\r\none\r\ntwoA\r\nthree\r\n");
    await world.run(15_000);
    assert.deepEqual([world.text, world.copies.size], ["zero\r\none\r\nbtwoAa\r\nthree\r\n", 0]);
});

test("editors whose place was rewritten from outside share one conflict copy", async () => {
    const {world, ada, ben} = await open("abcd");
    ada.type("1", 1);
    ben.type("2", 3);
    world.writeOutside("other");
    await world.run(15_000);
    assert.deepEqual([world.text, ben.shown, [...world.copies.values()]], ["other", "other", ["a1bc2d"]]);
});

test("text that a peer saved while its author was offline isn't merged a second time", async () => {
    const {world, ada, ben} = await open("a\nb\n");
    ada.type("x", 0);
    await world.run(200);
    ada.setOnline(false);
    await world.run(10_000);
    world.writeOutside(`${world.text}c\n`);
    ada.setOnline(true);
    await world.run(30_000);
    assert.deepEqual([world.text, ada.shown, ben.shown], Array(3).fill("xa\nb\nc\n"));
});

test("a conflict that can't become a copy stays a draft until it is discarded", async () => {
    const {world, ada} = await open("abcd", world => { world.refusals.create = 403; });
    ada.type("1", 1);
    world.writeOutside("other");
    await world.run(10_000);
    assert.deepEqual([ada.conflicts[0].name, listDrafts("ada", ada.storage)[0].text], [null, "a1bcd"]);
    ada.conflicts[0].discard();
    assert.equal(ada.storage.size, 0);
});

test("a draft of 0.3.0 names its base to the server, or says that it has none", async () => {
    const [world, bases] = [new World("new"), []];
    world.create = (_name, bytes, _encoding, {base}) => bases.push([Buffer.from(bytes).toString(), base]);
    const storage = new Storage([{text: "a", epoch: "0".repeat(16), etag: "\"0\"", state: ""}, {text: "b"}]
        .map((draft, index) => [`holdfast.draft/ada/${index}`, JSON.stringify({...draft, file: "1", name: "notes.txt"})]));
    new Tab(world, "ada", storage);
    await world.run(2_000);
    assert.deepEqual([bases, storage.size], [[["a", "\"0\""], ["b", "unknown"]], 0]);
});

for (const [cause, refusals, state] of [
    ["a full quota", {save: 507}, "refused"], ["a lock", {save: 423}, "refused"],
    ["an expired session", {save: 401, read: 401}, "refused"], ["a deleted file", {save: 404, read: 404}, "ended"],
    ["lost access", {save: 403, read: 403}, "ended"],
]) {
    test(`${cause} is reported, and the text is kept for its user and saved afterwards`, async () => {
        const {world, ada} = await open("a");
        world.refusals = refusals;
        ada.type("b");
        await world.run(60_000);
        assert.deepEqual([ada.state, listDrafts("ada", ada.storage)[0].text, listDrafts("ad", ada.storage)], [state, "ab", []]);
        world.refusals = {};
        await world.run(30_000);
        assert.deepEqual([ada.state, world.text, ada.storage.size], ["saved", "ab", 0]);
    });
}

test("a browser without space for the draft says so", async () => {
    const {world, ada} = await open("a");
    ada.storage.isFull = true;
    ada.type("b");
    await world.run(500);
    assert.equal(ada.session.status.isKept, false);
});

test("a character that the encoding lacks waits for a conversion", async () => {
    const {world, ada, ben} = await open([0xe9], world => {
        world.encoding = {name: "windows-1252", source: "guessed", upper_half: "?".repeat(0x69) + "é".padEnd(23, "?")};
    });
    ada.type("😀");
    await world.run(10_000);
    assert.deepEqual([ada.state, ben.state, [...world.bytes]], ["unencodable", "unencodable", [0xe9]]);
    ada.session.convertToUTF8();
    await world.run(10_000);
    assert.deepEqual([world.text, ben.state, world.copies.size], ["é😀", "saved", 0]);
});

test("text over the limit reaches peers in pieces, and is saved once it is shorter", async () => {
    const {world, ada, ben} = await open("");
    ada.type("x".repeat(1_000_001));
    await world.run(6_000);
    assert.deepEqual([ada.state, ben.shown.length, world.text], ["too-large", 1_000_001, ""]);
    ben.type("", 1, 1_000_001);
    await world.run(10_000);
    assert.deepEqual([ada.state, world.text], ["saved", "x"]);
});

for (const [title, change, expected] of [
    ["replacing half of a surrogate pair replaces the character", ["\ude01", 1, 2], "😁"],
    ["half of a pair never reaches the file", ["\ud83d"], "😀\ufffd"],
    ["a pasted U+FEFF doesn't become a byte order mark", ["\ufeffa", 0], "a😀"],
    ["U+FEFF inside the text reaches peers", ["\ufeffa"], "😀\ufeffa"],
]) {
    test(title, async () => {
        const {world, ada, ben} = await open("😀");
        ada.type(...change);
        await world.run(10_000);
        assert.deepEqual([world.text, ada.shown, ben.shown], Array(3).fill(expected));
    });
}

test("deleted text is in nothing that is sent or stored afterwards, although it can be undone", async () => {
    const {world, ada} = await open("old secret");
    ada.type("new secret");
    await world.run(200);
    ada.type("x", 0, 20);
    await world.run(200);
    world.traffic = [];
    new Tab(world, "cleo");
    const draft = Buffer.from(listDrafts("ada", ada.storage)[0].state, "base64");
    await world.run(10_000);
    assert.deepEqual([world.text, Buffer.concat([draft, ...world.traffic]).includes("secret")], ["x", false]);
    ada.session.undo();
    assert.match(ada.shown, /secret/);
});

test("a stored state that doesn't render the file is discarded", async () => {
    const {world, ada} = await open("a");
    ada.type("b");
    await world.run(6_000);
    for (const state of [world.state, world.state.subarray(0, 20), Buffer.from("nonsense")]) {
        world.writeOutside("other");
        world.state = state;
        const cleo = new Tab(world, "cleo");
        await world.run(300);
        assert.equal(cleo.shown, "other");
    }
});

test("a peer's word that it has saved doesn't make it so", async () => {
    const {world, ada} = await open("a");
    ada.type("b");
    await world.run(6_000);
    const send = await intrude(world);
    world.refusals.save = 423;
    const update = world.traffic.length;
    ada.type("c");
    await world.run(100);
    const states = [];
    ada.session.addEventListener("status", () => states.push(ada.state));
    const saved = JSON.stringify({id: "0", etag: "false", previous: world.read().etag});
    send(4, [...Buffer.from(`${saved}\n`), ...world.traffic.slice(update).find(frame => frame[6] === 2).subarray(23)]);
    await world.run(10_000);
    assert.deepEqual([states.includes("saved"), listDrafts("ada", ada.storage)[0]?.text], [false, "abc"]);
});

test("editors agree with the file after a peer's malformed messages", async () => {
    const {world, ada, ben} = await open("hello");
    ada.type("!");
    await world.run(6_000);
    const send = await intrude(world);
    for (let round = 0; round < 300; round += 1) {
        const doc = new Y.Doc();
        Y.applyUpdate(doc, world.state.subarray(16));
        doc.clientID = 100 + round;
        const [before, text] = [Y.encodeStateVector(doc), doc.getText("text")];
        [() => text.insert(0, "\r"), () => text.insertEmbed(0, {}), () => text.format(0, 1, {bold: true}),
            () => doc.getMap("text2").set("a", 1), () => text.insert(1, "😀"), () => text.insert(0, "z")][round % 6]();
        const update = Y.encodeStateAsUpdate(doc, before);
        if (round >= 4) update[world.below(update.length)] = world.below(256);
        send(round % 7 === 6 ? world.below(6) : 2, update);
        await world.run(20);
    }
    await world.run(10_000);
    ben.type("end");
    await world.run(20_000);
    assert.match(world.text, /end/);
    assert.deepEqual([ada.shown, ben.shown, ada.state], [world.text, world.text, "saved"]);
});

