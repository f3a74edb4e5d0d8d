// The adapters between a session and the server, with the responses of the server's two APIs.

import {Storage} from "./editing-world.mjs";

import assert from "node:assert/strict";
import test from "node:test";

import {userKey} from "../../Sources/Web/app/core/storage.js";
import {AppServer} from "../../Sources/Web/app/editing/app-server.js";
import {Drafts, draftStorage} from "../../Sources/Web/app/editing/drafts.js";
import {linkServer} from "../../Sources/Web/app/editing/link-server.js";

// Node.js 18 lacks it.
AbortSignal.any ??= ([signal]) => signal;

const opened = {
    item: "1", etag: "\"1-2\"", version_id: "2", content: "YQ==", state: null, save_ids: [],
    encoding: {name: "utf-8", source: "guessed", upper_half: null},
};

/** Answers requests for the text with `respond()`, and all others with a file. Returns the requested URLs. */
function serveText(respond) {
    const urls = [];
    globalThis.localStorage = new Storage([[userKey, "ada"]]);
    globalThis.fetch = async (url, options) => {
        urls.push(url);
        return /[/?]text/.test(url) ? respond(options) : new Response(JSON.stringify({id: "1", size: 1}));
    };
    return urls;
}

test("an editor makes no request once another user has signed in", async () => {
    const urls = serveText(() => new Response(JSON.stringify(opened)));
    const server = new AppServer({id: "1"});
    localStorage.setItem(userKey, "ben");
    for (const name of ["read", "save", "create"]) await assert.rejects(server[name]({bytes: [], state: []}), {status: 401});
    assert.deepEqual([server.connect(), urls], [null, []]);
});

test("a conflict copy is uploaded as untrusted, and names its base", async () => {
    serveText(() => new Response(JSON.stringify(opened)));
    const url = await new Promise(resolve => {
        globalThis.XMLHttpRequest = class {
            open(_, url) {
                resolve(url);
                throw new Error("The test needs only the URL");
            }
        };
        new AppServer({id: "1", parent_id: "2"}).create("copy.txt", new Uint8Array(1), null, {base: "1-2"}).catch(() => {});
    });
    assert.match(url, /copy\.txt\?untrusted=true&conflict_of=1-2$/);
});

test("an editor that has had peers doesn't fall back to plain saves", async () => {
    let status = 200;
    const urls = serveText(() => new Response(JSON.stringify(opened), {status}));
    const server = new AppServer({id: "1"});
    assert.deepEqual([...(await server.read()).bytes], [0x61]);
    status = 404;
    await assert.rejects(server.read(), {status});
    assert.deepEqual(urls.filter(url => url.includes("/content/")), []);
});

test("a visitor's drafts stay in the tab, and a user's in the browser", () => {
    serveText(() => new Response(JSON.stringify(opened)));
    globalThis.sessionStorage = new Storage();
    assert.equal(draftStorage(linkServer("/s/secret", "a.txt").user), sessionStorage);
    assert.equal(draftStorage(new AppServer({id: "1"}).user), localStorage);
});

test("a visitor's drafts are found by the item, and those of 0.3.0 by the path", async () => {
    serveText(() => new Response(JSON.stringify(opened)));
    const storage = new Storage([["holdfast.draft//0", JSON.stringify({file: "/s/secret/a.txt", name: "a.txt", text: "old"})]]);
    const [before, renamed] = ["a.txt", "b.txt"].map(name => linkServer(`/s/secret/${name}`, name));
    for (const server of [before, renamed]) await server.read();
    new Drafts(storage, before).write({key: "holdfast.draft//1", text: "new"});
    assert.deepEqual([before, renamed].map(server => new Drafts(storage, server).list().map(({text}) => text)),
        [["old", "new"], ["new"]]);
});

test("a visitor gets the server's reason for a refusal, and its kind", async () => {
    const [status, detail] = [403, "It is blocked"];
    for (const kind of ["quarantined", "not-scanned"]) {
        // Links refuse in plain text unless the request asks for a problem document.
        serveText(({headers}) => new Response(headers.Accept.includes("application/problem+json")
            ? JSON.stringify({type: `https://holdfast.invalid/problems/${kind}`, detail}) : detail, {status}));
        await assert.rejects(linkServer("/s/secret", "a.txt").read(), {message: detail, status, kind, isTransient: false});
    }
    serveText(() => new Response("<html>", {status: 502}));
    await assert.rejects(linkServer("/s/secret", "a.txt").read(), {message: /error 502/, isTransient: true});
});
