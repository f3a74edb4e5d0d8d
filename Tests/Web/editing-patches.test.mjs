// What a save sends: a patch against the previous text and state, or else both whole.

import assert from "node:assert/strict";
import {Buffer} from "node:buffer";
import {createHash} from "node:crypto";
import test from "node:test";

import {Tab, World, problem} from "./editing-world.mjs";

import {sendSave} from "../../Sources/Web/app/editing/browser.js";
import {patchBetween} from "../../Sources/Web/app/editing/patch.js";

const patchType = "application/x-rdiff-delta";
const linesOf = (count, end = "\n") => Array.from({length: count}, (_, line) => `This is line ${line}.`.padEnd(99, "-") + end).join("");

/** Applies a patch within the server's limits (Sources/Core/Delta/Patch.swift). */
function apply(patch, base) {
    const [input, parts] = [Buffer.from(patch), []];
    assert.equal(input.readUInt32BE(0), 0x72730236);
    let [offset, copies] = [4, 0];
    while (input[offset] !== 0) {
        const isCopy = input[offset] === 0x45 + 4 * 2 + 2;
        assert.ok(isCopy ? ++copies <= 1_024 : input[offset] === 0x41 + 2);
        const [source, start] = isCopy ? [base, input.readUInt32BE(offset + 1)] : [input, offset + 5];
        const count = input.readUInt32BE(offset + (isCopy ? 5 : 1));
        assert.ok(count > 0 && start + count <= source.length);
        parts.push(source.subarray(start, start + count));
        offset += isCopy ? 9 : 5 + count;
    }
    assert.equal(offset + 1, input.length);
    return Buffer.concat(parts);
}

test("a patch builds its target after any edits, also of repetitive bytes", () => {
    const world = new World("");
    for (let round = 0; round < 300; round += 1) {
        const kinds = [1, 2, 256][round % 3];
        const bytes = length => Buffer.from(Array.from({length: world.below(length)}, () => world.below(kinds)));
        const base = bytes(4_000);
        const range = () => base.subarray(...[0, 1].map(() => world.below(base.length + 1)).sort((a, b) => a - b));
        const target = Buffer.concat(Array.from({length: world.below(6)}, () => world.below(2) ? range() : bytes(300)));
        assert.ok(apply(patchBetween(base, target), base).equals(target));
    }
});

test("a patch for more places than it may have copies sends the rest as it is", () => {
    const base = Buffer.from(linesOf(12_000));
    const target = Buffer.from(base.toString().replaceAll("0.", "0!"));
    const patch = patchBetween(base, target);
    assert.ok(apply(patch, base).equals(target) && patch.length < target.length / 4, `${patch.length} bytes`);
});

/** Returns a function that sends the world's saves so far to a server, and returns the sizes of their bodies. */
function recordSaves(world) {
    const [saves, save] = [[], world.save.bind(world)];
    let stored = world.bytes;
    world.save = request => {
        const etag = save(request);
        saves.push(request);
        return etag;
    };
    return async () => {
        const sizes = [];
        for (const request of saves) {
            await sendSave(request, async (query, {headers, body}) => {
                sizes.push(body.length);
                const parameters = Object.fromEntries(new URLSearchParams(query));
                assert.deepEqual([headers["Content-Type"], parameters.size], [patchType, undefined]);
                stored = apply(body, stored);
                assert.deepEqual([Number(parameters.text_size), Number(parameters.state_size), parameters.sha256],
                    [request.bytes.length, request.state.length, createHash("sha256").update(stored).digest("hex")]);
                return {etag: ""};
            });
        }
        assert.ok(stored.equals(Buffer.concat([world.bytes, world.state])));
        return sizes;
    };
}

for (const [title, name, bytes, firstBytes] of [
    ["UTF-8", "utf-8", Buffer.from(linesOf(5_000)), 1_000],
    // The first state can't be copied from these bytes, since it has the text in UTF-8 and without CR.
    ["UTF-16 with CRLF", "utf-16le", Buffer.from(`\ufeff${linesOf(3_000, "\r\n")}`, "utf16le"), 301_000],
]) {
    test(`a word in a long text in ${title} costs a few hundred bytes, whoever has saved before`, async () => {
        const world = new World(bytes);
        world.encoding = {name, source: "guessed"};
        const send = recordSaves(world);
        const [ada, ben] = [new Tab(world, "ada"), new Tab(world, "ben")];
        await world.run(1_000);
        for (const tab of [ada, ada, ben, ada, ben]) {
            const from = world.below(tab.shown.length);
            tab.type("word", from, from + 2);
            // The second save builds on what a peer has reported, without a read.
            tab.session.save();
            await world.run(300);
        }
        await world.run(3_000);
        ada.reload();
        await world.run(1_000);
        ada.type("again", 7);
        await world.run(6_000);
        const [first, ...later] = await send();
        assert.ok(later.length === 5 && first < firstBytes && later.every(size => size < 1_000), `${first}, ${later}`);
    });
}

test("a long text is saved as often as a short one", async () => {
    const world = new World(linesOf(9_000));
    const ada = new Tab(world, "ada");
    await world.run(1_000);
    for (let key = 0; key < 9; key += 1) {
        ada.type("x", key);
        await world.run(1_000);
    }
    assert.ok(world.counts.saves >= 3, `${world.counts.saves} saves`);
});

/** Sends a save to a server that answers patches with a status, and returns the requests and the outcome. */
async function sendRefused(status, text = linesOf(200)) {
    const [old, bytes, state, requests] = [Buffer.from(text), Buffer.from(`new ${text}`), Buffer.from("state"), []];
    const save = {etag: '"1"', id: "01", bytes, state, previous: [old, state], keeps: true, encoding: "koi8-r"};
    const outcome = await sendSave(save, async (query, {headers, body}) => {
        assert.ok(query.endsWith("&save_id=01&keep=true&encoding=koi8-r") && headers["If-Match"] === '"1"');
        requests.push(headers["Content-Type"] === patchType ? "patch" : "whole");
        if (headers["Content-Type"] === patchType) throw problem(status);
        assert.ok(query.startsWith(`size=${bytes.length}&`) && Buffer.concat([bytes, state]).equals(body));
        return {etag: "saved"};
    }).catch(error => error.status);
    return [...requests, outcome];
}

test("only a patch that the server can't apply is followed by the whole save", async () => {
    for (const status of [400, 409]) assert.deepEqual(await sendRefused(status), ["patch", "whole", "saved"]);
    for (const status of [0, 403, 412, 423, 507]) assert.deepEqual(await sendRefused(status), ["patch", status]);
});

test("a short text is sent whole, and so is a long one without Web Crypto", async () => {
    assert.deepEqual(await sendRefused(500, linesOf(100)), ["whole", "saved"]);
    Object.defineProperty(crypto, "subtle", {value: undefined, configurable: true});
    try {
        assert.deepEqual(await sendRefused(500), ["whole", "saved"]);
    } finally {
        delete crypto.subtle;
    }
});
