import assert from "node:assert/strict";
import {createHash, randomBytes} from "node:crypto";
import test from "node:test";

import "./browser.mjs";
import {hasCacheNode} from "../../Sources/Web/app/api/cache-node.js";
import {readCached} from "../../Sources/Web/app/api/cached-content.js";
import {send} from "../../Sources/Web/app/api/client.js";

const blockBytes = 4 << 20;
const content = randomBytes(blockBytes + 300_000);
const file = {id: "ada:7", kind: "file", size: content.length};
const sha256 = bytes => createHash("sha256").update(bytes).digest();
const hash = sha256(Buffer.concat([content.subarray(0, blockBytes), content.subarray(blockBytes)].map(sha256)));
let now = Date.now();
Date.now = () => now;

/** Serves an edge, and a cache node that responds with `respond()`. Returns the options of the node's requests. */
async function serveCacheNode(respond, headers = {"Holdfast-Cache-Node": "http://cache"}) {
    const requests = [];
    const signed = {url: "http://cache/f/a", origin_url: "", size: file.size, content_hash: hash.toString("hex")};
    globalThis.fetch = async (url, options) => {
        if (url !== signed.url) return new Response(JSON.stringify({files: [signed]}), {headers});
        requests.push(options);
        return respond();
    };
    // Ends the cooldown of an earlier test.
    now += 3_600_000;
    await send("GET", "me");
    return requests;
}

test("a file comes from the cache node, which gets no cookie", async () => {
    const requests = await serveCacheNode(() => new Response(content));
    const blob = await readCached(file);
    assert.ok(content.equals(Buffer.from(await blob.arrayBuffer())));
    assert.deepEqual(requests.map(({credentials}) => credentials), ["omit"]);
});

test("without a cache node nothing is requested", async () => {
    await serveCacheNode(assert.fail, {});
    globalThis.fetch = assert.fail;
    assert.equal(await readCached(file), null);
});

for (const [fault, respond] of Object.entries({
    "changes a byte": () => new Response(Buffer.concat([content.subarray(0, -1), Buffer.of(~content.at(-1))])),
    "appends a byte": () => new Response(Buffer.concat([content, Buffer.of(0)])),
    "truncates the file": () => new Response(content.subarray(0, blockBytes)),
    "is cut off from the cluster": () => new Response("", {status: 503}),
    "is down": () => Promise.reject(new TypeError("Failed to fetch")),
})) {
    test(`a cache node that ${fault} yields nothing, and is avoided`, async () => {
        await serveCacheNode(respond);
        assert.equal(await readCached(file), null);
        assert.equal(hasCacheNode(), false);
    });
}

test("a cache node that refuses one URL stays in use", async () => {
    await serveCacheNode(() => new Response("", {status: 404}));
    assert.equal(await readCached(file), null);
    assert.equal(hasCacheNode(), true);
});
