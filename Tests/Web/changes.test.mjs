import assert from "node:assert/strict";
import test from "node:test";

import "./browser.mjs";
import {ChangeFeed} from "../../Sources/Web/app/api/changes.js";
import {Notifications} from "../../Sources/Web/app/api/notifications.js";

const user = {username: "bob", drive: {id: "bob:1"}};
const folder = {id: "ada:2"};
/** Runs everything that doesn't wait for a timer or for the server. */
const settle = () => new Promise(setImmediate);

/** Opens a shared folder in a tab that isn't the leader of the WebSocket, and counts the feed's events. */
async function openTab(context, {isLeader, socketState, isReported}) {
    const tab = {role: "viewer", events: [], longPolls: 0, pages: []};
    const channels = [];
    globalThis.BroadcastChannel = class {
        constructor() { channels.push(this); }
        postMessage() {}
        close() {}
    };
    const request = async (name, {ifAvailable}, run) =>
        ifAvailable ? run(isLeader ? {name} : null) : new Promise(() => {});
    Object.defineProperty(globalThis, "navigator", {value: {locks: {request}}, configurable: true});
    // Like the server, this holds a long poll as long as no file changes.
    globalThis.fetch = async (address, {signal}) => {
        if (Number(new URL(address).searchParams.get("wait")) > 0) {
            tab.longPolls += 1;
            await new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
        }
        return {ok: true, status: 200, headers: new Map(), json: async () => tab.pages.shift() ?? page(tab.role)};
    };

    const notifications = new Notifications(user);
    const feed = new ChangeFeed(user, notifications, folder, isReported);
    [tab.fromSocket, tab.fromLeader] = channels.map(channel => data => {
        channel.onmessage({data});
        return settle();
    });
    for (const type of ["changes", "role", "connection"]) feed.addEventListener(type, () => tab.events.push(type));
    context.after(() => feed.stop());
    await tab.fromSocket({state: socketState});
    await feed.start();
    await settle();
    return tab;
}

function page(role) {
    return {reset: false, changes: [], cursor: "1", role};
}

test("a share that isn't accepted is long-polled, and the account's event brings its new role", async context => {
    const tab = await openTab(context, {isLeader: true, socketState: "open", isReported: () => false});
    await tab.fromSocket({id: "bob:1"});
    assert.equal(tab.longPolls, 1);
    tab.role = "editor";
    await tab.fromSocket({id: "account"});
    assert.deepEqual([tab.events, tab.longPolls], [["role"], 2]);
});

test("a new role is reported after the WebSocket has reconnected", async context => {
    const tab = await openTab(context, {isLeader: true, socketState: "closed"});
    await tab.fromSocket({state: "open"});
    tab.role = "editor";
    await tab.fromSocket({id: folder.id});
    assert.deepEqual(tab.events, ["role"]);
});

test("a role that changed while the WebSocket was closed is reported when it opens", async context => {
    const tab = await openTab(context, {isLeader: true, socketState: "closed"});
    tab.role = "editor";
    await tab.fromSocket({state: "open"});
    assert.deepEqual(tab.events, ["role"]);
});

test("a failed attempt to reconnect doesn't restart the long poll", async context => {
    const tab = await openTab(context, {isLeader: true, socketState: "closed"});
    await tab.fromSocket({state: "closed"});
    assert.equal(tab.longPolls, 1);
});

test("a second tab reports a new role that is the first it hears of", async context => {
    const tab = await openTab(context, {isLeader: false, socketState: "open"});
    await tab.fromLeader(page("editor"));
    await tab.fromLeader(page("editor"));
    assert.deepEqual(tab.events, ["role"]);
});

test("one notification reads the feed to its end, through empty pages", async context => {
    const tab = await openTab(context, {isLeader: true, socketState: "open"});
    tab.pages = [{...page("viewer"), has_more: true}, {...page("viewer"), changes: [{kind: "left", id: "ada:3"}]}];
    await tab.fromSocket({id: folder.id});
    assert.deepEqual(tab.events, ["changes"]);
});

test("the views reload only when the locks have changed", async context => {
    const tab = await openTab(context, {isLeader: true, socketState: "open"});
    for (const state of ["a", "a", "b", "b"]) {
        tab.pages = [{...page("viewer"), lock_state: state}];
        await tab.fromSocket({id: folder.id});
    }
    assert.deepEqual(tab.events, ["changes"]);
});
