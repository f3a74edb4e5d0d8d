// Adds users from a CSV file.

import {importUsers} from "../api/accounts.js";
import {edgeURL} from "../api/edges.js";
import {copyField} from "../components/copy-field.js";
import {confirmAction, openDialog, showConfirmDialog, showFormDialog} from "../components/dialog.js";
import {field} from "../components/form.js";
import {button, element} from "../core/dom.js";
import * as format from "../core/format.js";

const maxBytes = 1 << 20;
const states = {ready: "Not added yet", invalid: "Invalid", exists: "Already exists", created: "Added", failed: "Failed"};

export async function showUserImport() {
    const checked = await showFormDialog({
        title: "Add users from a CSV file", action: "Check file",
        content: field("CSV file", "file", {type: "file", accept: ".csv,.txt,text/csv", required: true,
            hint: "The first row names the columns: username, and optionally display_name, email, quota_gb and administrator"}),
        save: async values => {
            const file = /** @type {File} */ (/** @type {unknown} */ (values.file));
            if (file.size > maxBytes) throw new Error("The file exceeds 1 MiB");
            const csv = await file.text();
            return {csv, rows: await importUsers(csv, true)};
        },
    });
    if (!checked) return;
    const invalid = withStatus(checked.rows, "invalid");
    const count = format.count(withStatus(checked.rows, "ready").length, "user");
    if (invalid.length > 0) {
        await showConfirmDialog("Nobody was added", [element("p", {}, "Fix these rows, and try again."), list(invalid)],
            [{text: "Close"}]);
    } else if (await confirmAction(`Add ${count}?`, list(checked.rows), "Add users", "primary")) {
        await add(checked);
    }
}

/** Repeats the request until no row is left, and keeps the invitations of earlier responses, which are shown only once. */
async function add({csv, rows}) {
    const content = element("div", {class: "result"}, element("p", {role: "status"}, "Adding users…"));
    const done = button("Done", () => opened.close(null), {kind: "primary", disabled: true});
    const opened = openDialog({title: "Add users", content, buttons: [done], isPersistent: true});
    let problem = "";
    try {
        for (let left = Infinity; left > 0;) {
            const results = await importUsers(csv, false);
            rows = rows.map((row, index) => row.status === "created" ? row : results[index]);
            const before = left;
            left = withStatus(rows, "ready").length;
            if (left >= before) break;
        }
    } catch (error) {
        problem = `${error.message}. `;
    }
    const added = withStatus(rows, "created");
    const isComplete = added.length + withStatus(rows, "exists").length === rows.length;
    const invited = added.filter(row => row.invitation_path);
    content.replaceChildren(
        element("p", {role: "status"}, `Added ${format.count(added.length, "user")}.`),
        isComplete ? "" : element("p", {class: "problem"}, `${problem}Import the file again to add the rest.`),
        list(rows), invited.length > 0 ? invitations(invited) : "");
    done.disabled = false;
    await opened.finished;
}

/** @param {Reply<"user-imports", "POST">["rows"]} rows */
function withStatus(rows, status) {
    return rows.filter(row => row.status === status);
}

/** @param {Reply<"user-imports", "POST">["rows"]} rows */
function list(rows) {
    return element("ul", {class: "imported"}, rows.map(({row, username, status, detail, invitation_path: path}) =>
        element("li", {}, element("b", {}, username || "No username"), " ",
            element("small", {}, [`Row ${row}`, states[status], detail].filter(Boolean).join(" · ")),
            path && copyField(`Invitation link for ${username}`, edgeURL(path)))));
}

/** @param {Reply<"user-imports", "POST">["rows"]} rows */
function invitations(rows) {
    const lines = ["username,invitation", ...rows.map(row => `"${row.username}",${edgeURL(row.invitation_path)}`)];
    return element("p", {class: "hint"}, "Send each user their link. The links expire in 7 days, and won’t be shown again. ",
        element("a", {href: URL.createObjectURL(new Blob([lines.join("\r\n")], {type: "text/csv"})), download: "invitations.csv"},
            "Download all links"));
}
