import assert from "node:assert/strict";
import test from "node:test";

import {randomBytes} from "node:crypto";
import {gunzipSync} from "node:zlib";

import {serve} from "./browser.mjs";
import {checkEdge, currentEdge} from "../../Sources/Web/app/api/edges.js";
import {sendBytes} from "../../Sources/Web/app/uploads/transfer.js";

const text = new Blob(["a line\n".repeat(10_000)], {type: "text/csv"});
const noise = new Blob([randomBytes(1 << 20)]);
let now = 0;
Object.defineProperty(performance, "now", {value: () => now});

/** Sends a body to an edge that answers gzip with `status`. Returns the requests, their codings, and the outcome. */
async function upload(bytes, {status = 200, milliseconds = 1_000, edgeMilliseconds = 0} = {}) {
    const [requests, progress] = [[], []];
    globalThis.XMLHttpRequest = class {
        headers = {};
        upload = {};
        responseText = '"stored"';
        open() {}
        setRequestHeader(name, value) { this.headers[name] = value; }
        getResponseHeader() { return null; }
        getAllResponseHeaders() { return `server-timing: edge;dur=${edgeMilliseconds}\r\n`; }
        send(body) {
            requests.push({body, headers: this.headers});
            now += milliseconds;
            this.upload.onprogress({loaded: body.size});
            this.status = this.headers["Content-Encoding"] ? Number(status) || 0 : 200;
            if (status === "stalled") this.onabort();
            this.onloadend();
        }
    };
    const options = {attempts: 1, signal: new AbortController().signal, onProgress: sent => progress.push(sent)};
    const outcome = await sendBytes(bytes, currentEdge(), "/", options).catch(error => error.status);
    return {requests, progress, outcome, codings: requests.map(({headers}) => headers["Content-Encoding"] ?? "plain")};
}

test("text is sent in gzip with its type and length, and progress counts the file's bytes", async () => {
    const {requests: [{body, headers}], progress} = await upload(text);
    assert.equal(gunzipSync(await body.arrayBuffer()).toString(), await text.text());
    assert.deepEqual([body.type, headers["X-Decoded-Content-Length"], progress], ["text/csv", text.size, [text.size]]);
});

test("small, random and oversized bodies are sent as they are", async () => {
    for (const body of [text.slice(0, 100), noise, new Blob(Array(1_000).fill(text))]) {
        assert.deepEqual((await upload(body, {milliseconds: 10_000})).codings, ["plain"]);
    }
});

test("a refused body is sent again uncompressed, as are all others for a minute", async () => {
    for (const status of [415, 400, 0]) {
        const {codings, outcome} = await upload(text, {status});
        assert.deepEqual([codings, outcome], [["gzip", "plain"], "stored"]);
        assert.deepEqual((await upload(text)).codings, ["plain"]);
        now += 60_000;
    }
});

test("other errors and stalls are left to the caller", async () => {
    for (const [status, expected] of [[507, 507], ["stalled", 0]]) {
        const {codings, outcome} = await upload(text, {status});
        assert.deepEqual([codings, outcome], [["gzip"], expected]);
    }
});

test("nothing is compressed while the network is fast, even if the edge is slow", async () => {
    await upload(noise, {edgeMilliseconds: 990});
    assert.deepEqual((await upload(text)).codings, ["plain"]);
    await upload(noise);
    assert.deepEqual((await upload(text)).codings, ["gzip"]);
});

test("an edge's health check asks for the session only if there may be one", async () => {
    const paths = serve(() => ({}));
    document.cookie = "";
    for (const user of [null, "ada"]) {
        globalThis.localStorage = {getItem: () => user};
        await checkEdge(currentEdge());
    }
    assert.deepEqual(paths, ["/v1/sso", "/v1/me"]);
});
