import assert from "node:assert/strict";
import test from "node:test";

import "./browser.mjs";
import {contentURL, downloadURL} from "../../Sources/Web/app/api/client.js";
import {queryString} from "../../Sources/Web/app/api/queries.js";
import {isConnectionSecure} from "../../Sources/Web/app/api/session.js";
import {cacheSharedName, locationOf, setOwnDrive} from "../../Sources/Web/app/core/locations.js";
import {currentRoute, linkToPath} from "../../Sources/Web/app/core/route.js";

test("a path survives the round trip through the URL", () => {
    location.hash = linkToPath("ada/50% #1?/Grüße+");
    assert.deepEqual(currentRoute(), ["files", "ada", "50% #1?", "Grüße+"]);
});

test("a malformed URL leads to the default view", () => {
    location.hash = "#/files/%E0";
    assert.deepEqual(currentRoute(), []);
});

test("query strings omit missing values and escape spaces and plus signs", () => {
    assert.equal(queryString({path: "a b+c", cursor: null, folder: undefined, wait: 0}), "?path=a%20b%2Bc&wait=0");
    assert.equal(queryString({cursor: null}), "");
});

test("files download by escaped path, and folders as zip archives", () => {
    assert.equal(contentURL("ada/a#b"), "/v1/content/ada/a%23b");
    assert.equal(downloadURL({kind: "file", path: "ada/a"}), "/v1/content/ada/a?download=true");
    assert.equal(downloadURL({kind: "folder", id: "ada:7"}), "/v1/archive/ada:7?format=zip");
});

test("locations name the user's drive, team drives and shared folders", () => {
    setOwnDrive("ada");
    cacheSharedName({path: "bob:7", name: "Trip"});
    assert.deepEqual(["ada/a", "ada/x/y/a", "team/x/a", "bob:7/a", "bob:8/a", "bob:7"].map(path => locationOf({path})),
        ["My files", "x / y", "team / x", "Trip", "Shared folder", "Shared with me"]);
});

test("passwords are sent only over HTTPS or loopback", () => {
    const secure = ["https://a.org", "http://localhost:1", "http://a.localhost", "http://127.0.0.2", "http://[::1]"];
    const insecure = ["http://10.0.0.1", "http://localhost.example.org", "http://127.0.0.1.example.org"];
    assert.deepEqual([...secure, ...insecure].filter(url => isConnectionSecure(new URL(url))), secure);
});
