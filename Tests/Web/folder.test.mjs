import assert from "node:assert/strict";
import test from "node:test";

import {serve} from "./browser.mjs";
import {Folder} from "../../Sources/Web/app/files/folder.js";

const child = (name, change, parent_id = "ada:1") => ({id: "ada:2", name, change, parent_id});
const changed = file => [{kind: "changed", file}];
const paths = folder => folder.files.map(({path}) => path);
const emptyFolder = () => new Folder({id: "ada:1", name: "trip", path: "ada/trip", parent_id: "ada:0", change: 1});

test("an older change doesn't overwrite a newer one", () => {
    const folder = emptyFolder();
    folder.apply(changed(child("new", "9007199254740993")));
    assert.equal(folder.apply(changed(child("old", "9007199254740992"))).isChanged, false);
    assert.deepEqual(paths(folder), ["ada/trip/new"]);
});

test("a file that moves to another folder is removed", () => {
    const folder = emptyFolder();
    folder.apply(changed(child("a", 2)));
    assert.deepEqual(folder.apply(changed(child("a", 3, "ada:9"))),
        {isChanged: true, isChangedElsewhere: true, isMoved: false});
    assert.deepEqual(paths(folder), []);
});

test("renaming the folder itself is reported, and other drives are ignored", () => {
    const folder = emptyFolder();
    assert.equal(folder.apply(changed({...folder.file, name: "journey"})).isMoved, true);
    assert.deepEqual(folder.apply(changed({id: "bob:1", parent_id: "bob:0"})),
        {isChanged: false, isChangedElsewhere: false, isMoved: false});
});

test("a change that arrives during loading wins over the listing", async () => {
    const folder = emptyFolder();
    serve(() => ({files: [child("stale", 2)], next_cursor: null}));
    const loading = folder.load(() => {});
    folder.apply(changed(child("renamed", 3)));
    await loading;
    assert.deepEqual(paths(folder), ["ada/trip/renamed"]);
});
