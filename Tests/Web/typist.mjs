// Types in a real editing session for a minute of virtual time, and then sends its saves to a real server.
//
// Usage: node typist.mjs URL TOKEN WORDS, where URL is a file's /v1/files/ID/text. The cursor jumps after so many words.
// Prints the number of saves, their median duration, the bytes of their bodies, and the characters that the tab wrote to its storage.

import assert from "node:assert/strict";
import {Buffer} from "node:buffer";
import process from "node:process";

import {Tab, World} from "./editing-world.mjs";

import {sendSave} from "../../Sources/Web/app/editing/browser.js";

const [url, token, words] = process.argv.slice(2);
const send = async (query, options = {headers: {}}) => {
    const response = await fetch(url + query, {...options, headers: {...options.headers, Authorization: `Bearer ${token}`}});
    assert.equal(response.status, 200);
    return response.json();
};

let {etag, content} = await send("");
const world = new World(Buffer.from(content, "base64"));
const [saves, save] = [[], world.save.bind(world)];
world.save = request => {
    saves.push(request);
    return save(request);
};
const tab = new Tab(world, "ada");
let draftLength = 0;
tab.storage.setItem = (key, value) => {
    draftLength += value.length;
    tab.storage.set(key, value);
};
await world.run(1_000);
for (let [key, place] = [0, 0]; key < 300; key += 1) {
    if (key % (5 * Number(words)) === 0) place = world.below(tab.shown.length);
    tab.type("word "[key % 5], place++);
    await world.run(200);
}
await world.run(3_000);

const durations = [];
let sentBytes = 0;
for (const request of saves) {
    const start = performance.now();
    etag = await sendSave({...request, etag}, (query, options) => {
        sentBytes += options.body.length;
        return send(`?${query}`, options);
    });
    durations.push(performance.now() - start);
}
const stored = await send("");
assert.ok(Buffer.from(stored.content, "base64").toString() === tab.shown);
assert.ok(Buffer.from(stored.state, "base64").equals(world.state));
const milliseconds = Math.round(durations.sort((a, b) => a - b)[durations.length >> 1]);
process.stdout.write(JSON.stringify({saves: saves.length, milliseconds, sentBytes, draftLength}));
