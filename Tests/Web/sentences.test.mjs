import "./browser.mjs";

import assert from "node:assert/strict";
import test from "node:test";

import {remember} from "../../Sources/Web/app/core/display-names.js";
import {describeEntry, whyInactive} from "../../Sources/Web/app/core/sentences.js";

remember([{username: "ben", display_name: "Ben $1"}]);

test("activity has display names, but file names stay", () => {
    for (const [action, text, user] of [
        ["shared", "Shared “a” with ben” with @ as editor", "ben"], ["lockBroken", "Unlocked “ben”, locked by @", "ben"],
        ["memberAdded", "Set the team role of “@” to editor"], ["userChanged", "Disabled: @"], ["created", "Added “ben”"],
    ]) {
        assert.equal(describeEntry({action, name: "ben", details: {user}, description: text.replace("@", "ben")}),
            text.split("@").join("Ben $1"));
    }
});

test("an inactive link names its creator", () => {
    assert.equal(whyInactive({status: "creator-lost-role", detail: "ben may not", created_by: "ben"}), "Ben $1 may not");
});
