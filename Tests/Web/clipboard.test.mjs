import assert from "node:assert/strict";
import test from "node:test";

import {readFiles} from "../../Sources/Web/app/files/clipboard.js";

const paste = file => readFiles({clipboardData: {getData: () => JSON.stringify({isCut: false, files: [file]})}});

test("pasted IDs can't redirect a request", () => {
    const file = {id: "ada.b-c:1k9x", parent_id: "ada.b-c:1"};
    assert.deepEqual(paste(file).files, [file]);
    assert.equal(paste({...file, id: "../users/bob/invitation?"}), null);
    assert.equal(paste({...file, parent_id: "ada:1/.."}), null);
});
