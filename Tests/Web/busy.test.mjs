import assert from "node:assert/strict";
import test from "node:test";

import "./browser.mjs";
import {change} from "../../Sources/Web/app/api/batch.js";
import {maxBusyRetries, onReauthenticationRequired, send} from "../../Sources/Web/app/api/client.js";

const busy = {status: 429, type: "overloaded", detail: "Busy"};

/** Serves `fetch` in virtual time, and returns the list of waits. */
function serve(context, respond) {
    const waits = [];
    context.mock.method(globalThis, "clearTimeout", clearImmediate);
    context.mock.method(globalThis, "setTimeout", (run, delay) => setImmediate(() => run(waits.push(delay))));
    globalThis.fetch = async (url, {body}) => {
        const json = respond(new URL(url), body && JSON.parse(body));
        const headers = new Map([["Retry-After", "3"]]);
        return {ok: !json.status, status: json.status ?? 200, headers, json: async () => json};
    };
    return waits;
}

test("a refused page is requested smaller after Retry-After, and pages grow again", async context => {
    const limits = [];
    const waits = serve(context, url => limits.push(url.searchParams.get("limit")) === 1 ? busy : {});
    for (let count = 0; count < 9; count += 1) await send("GET", "search", {query: {limit: 100}, isPaged: true});
    assert.deepEqual(limits, ["100", ...Array(8).fill("50"), "100"]);
    assert.ok(waits.length === 1 && waits[0] >= 3_000 && waits[0] <= 4_500);
});

test("only the refused entries of a batch are sent again", async context => {
    const sent = [];
    serve(context, (_, {changes}) => ({results: changes.map(({id}) => sent.push(id) === 2 ? {problem: busy} : {})}));
    await Promise.all(["a", "b", "c"].map(id => change("delete", {id})));
    assert.deepEqual(sent, ["a", "b", "c", "b"]);
});

for (const isConfirmed of [true, false]) {
    test(`a batch asks once for the password, which is ${isConfirmed ? "entered" : "not entered"}`, async context => {
        let prompts = 0;
        onReauthenticationRequired(async () => ++prompts > 0 && isConfirmed);
        const problem = {status: 403, type: "reauthentication-required", detail: "Confirm your password"};
        serve(context, (_, {changes}) => ({results: changes.map(() => prompts > 0 && isConfirmed ? {} : {problem})}));
        const results = await Promise.allSettled(["a", "b"].map(id => change("delete-permanently", {id})));
        assert.deepEqual(results.map(({status}) => status), Array(2).fill(isConfirmed ? "fulfilled" : "rejected"));
        assert.equal(prompts, 1);
    });
}

for (const [type, retries] of [["overloaded", maxBusyRetries], ["too-many-attempts", 0]]) {
    test(`a write is retried ${retries} times after ${type}`, async context => {
        const waits = serve(context, () => ({...busy, type}));
        await assert.rejects(send("POST", "sessions"), {status: 429});
        assert.equal(waits.length, retries);
    });
}
