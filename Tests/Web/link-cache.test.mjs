import assert from "node:assert/strict";
import test from "node:test";

import {retryAtEdge, useCacheNode} from "../../Sources/Web/app/sharing/link-cache.js";

const node = fields => ({...fields, getAttribute(name) { return this[name]; }});

/** Opens a page whose probe ends with `outcome`. Returns its download link, two images and a playing video. */
async function open(outcome) {
    globalThis.Image = class {
        set src(_) { queueMicrotask(() => this[outcome]()); }
    };
    const link = node({href: "/s/x?download"});
    const media = [node({src: "/a"}), node({src: "/b", complete: true}), node({src: "/c", paused: false})];
    await useCacheNode("http://cache", {querySelectorAll: query => query.includes("download") ? [link] : media});
    return [link, ...media];
}

const urls = nodes => nodes.map(({href, src}) => href ?? src);

test("a link's page stays at the edge if the cache node fails the probe", async () => {
    assert.deepEqual(urls(await open("onerror")), ["/s/x?download", "/a", "/b", "/c"]);
});

test("a working cache node gets what isn't loaded or playing", async () => {
    assert.deepEqual(urls(await open("onload")), ["http://cache/s/x?download", "http://cache/a", "/b", "/c"]);
});

test("an image that fails at the cache node is retried once at the edge", async () => {
    const [, image] = await open("onload");
    assert.deepEqual([retryAtEdge(image), image.src, retryAtEdge(image)], [true, "/a", false]);
});
