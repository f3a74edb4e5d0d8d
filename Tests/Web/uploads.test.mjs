import assert from "node:assert/strict";
import test from "node:test";

import {createHash} from "node:crypto";

import {serve} from "./browser.mjs";
import {UploadPlan} from "../../Sources/Web/app/uploads/plan.js";
import {Semaphore} from "../../Sources/Web/app/uploads/semaphore.js";
import {SpeedMeter} from "../../Sources/Web/app/uploads/speed-meter.js";

const drive = {id: "ada:1", kind: "folder", name: "ada", path: "ada", role: "manager"};
const sha256 = bytes => createHash("sha256").update(bytes).digest();
const local = (name, content = "new", folders = []) => ({file: Object.assign(new Blob([content]), {name}), folders});
const stored = (name, content = "old") =>
    ({kind: "file", name, size: content.length, content_hash: sha256(sha256(content)).toString("hex")});
const targets = uploads => uploads.map(({path, isNew}) => `${isNew ? "create" : "replace"} ${path}`);

/** Plans an upload into a drive that has `children`. */
async function plan(children, batch, target = drive) {
    const requests = serve(() => ({files: children, next_cursor: null}));
    const planned = new UploadPlan(target);
    return {planned, requests, uploads: targets(await planned.add(batch))};
}

test("local files with equivalent names get distinct names", async () => {
    const {uploads} = await plan([], [local("A.txt"), local("a.txt")]);
    assert.deepEqual(uploads, ["create ada/A.txt", "create ada/a (2).txt"]);
});

test("a file whose hash is unchecked isn't taken for the local one", async () => {
    const isAsked = url => url.searchParams.get("fields").includes("unchecked");
    serve(url => ({files: [{...stored("a", "new"), unchecked: isAsked(url)}], next_cursor: null}));
    const planned = new UploadPlan(drive);
    await planned.add([local("a")]);
    assert.deepEqual(targets(planned.resolve("replace")), ["replace ada/a"]);
});

test("an unchanged file is skipped, and a changed one of the same size is a conflict", async () => {
    const {planned, uploads} = await plan([stored("a"), stored("b")], [local("a", "old"), local("b")]);
    assert.deepEqual([uploads, planned.unchangedCount], [[], 1]);
    assert.deepEqual(targets(planned.resolve("replace")), ["replace ada/b"]);
});

test("keeping both numbers the new file", async () => {
    const {planned} = await plan([stored("a.txt")], [local("a.txt")]);
    assert.deepEqual(targets(planned.resolve("keep")), ["create ada/a (2).txt"]);
});

test("only the exact name replaces a stored file, and nothing replaces a folder", async () => {
    const {planned} = await plan([stored("a"), {kind: "folder", name: "b"}], [local("A"), local("a"), local("b")]);
    assert.deepEqual(targets(planned.resolve("replace")), ["replace ada/a", "create ada/b (2)", "create ada/A (2)"]);
});

test("only existing folders are listed, once each, and empty folders are kept", async () => {
    const {planned, requests, uploads} = await plan([],
        [local("a", "", ["x"]), local("b", "", ["x", "y"]), {file: null, folders: ["x", "empty"]}]);
    assert.deepEqual(uploads, ["create ada/x/a", "create ada/x/y/b"]);
    assert.deepEqual(planned.emptyFolders, ["ada/x/empty"]);
    assert.deepEqual(requests, ["/v1/files/ada:1/children"]);
});

test("a user who can only upload lists nothing, and creates no subfolders", async () => {
    const {requests, uploads} = await plan([stored("a")], [local("a", "", ["x"])], {...drive, role: "uploader"});
    assert.deepEqual([requests, uploads], [[], ["create ada/a"]]);
});

test("the speed is unknown at first, and then covers the last eight seconds", context => {
    let now = 0;
    context.mock.method(performance, "now", () => now);
    const meter = new SpeedMeter();
    meter.add(1_000_000, 1_000_000);
    now = 1_000;
    assert.equal(meter.secondsFor(1), null);
    for (now of [10_000, 12_000]) meter.add(500, 1_000);
    assert.deepEqual([meter.bytesPerSecond, meter.secondsFor(5_000)], [500, 5]);
});

test("the semaphore runs work in order, skips aborted work, and survives failures", async () => {
    const semaphore = new Semaphore(1);
    const {signal} = new AbortController();
    const events = [];
    const work = name => async () => {
        events.push(`start ${name}`);
        await new Promise(setImmediate);
        events.push(`end ${name}`);
        throw new Error(name);
    };
    await Promise.allSettled([
        semaphore.run(work("a"), signal), semaphore.run(work("b"), AbortSignal.abort()),
        semaphore.run(work("c"), signal),
    ]);
    assert.deepEqual(events, ["start a", "end a", "start c", "end c"]);
});
