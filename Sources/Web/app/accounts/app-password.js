// Creates app passwords for clients such as file managers and phone apps.

import {send} from "../api/client.js";
import {edgeURL} from "../api/edges.js";
import {copyField} from "../components/copy-field.js";
import {openResultDialog, showFormDialog} from "../components/dialog.js";
import {field, labelled, select} from "../components/form.js";
import {qrCode} from "../components/qr-code.js";
import {element} from "../core/dom.js";
import {codeField} from "./two-factor.js";

const roles = [
    {key: "manager", title: "Full access to files"},
    {key: "viewer", title: "Read-only access to files"},
];

/** @param {string} key one of `roles` */
const scopeOf = key => ({role: /** @type {API.Role} */ (key)});

/**
 * @param {Me} user
 * @returns whether a password was created
 */
export async function createAppPassword({username, may_have_password: hasPassword}, {needsCode}) {
    const created = await showFormDialog({
        title: "New app password", action: "Create",
        content: [
            field("App or device name", "label", {required: true, maxlength: 60, placeholder: "Files on my phone"}),
            labelled("Access", select(roles, roles[0].key, {name: "role"})),
            hasPassword && field("Your password", "password",
                {type: "password", autocomplete: "current-password", required: true, maxlength: 200}),
            needsCode && codeField(),
        ],
        save: ({label, role, password, code}) => hasPassword
            ? send("POST", "sessions", {body: {username, password, label, code: code?.trim(), scope: scopeOf(role)}})
            : send("POST", "me/file-sessions", {body: {label, scope: scopeOf(role)}}),
    });
    if (!created) return false;
    // The password can't be shown again, so it must not depend on the library.
    const code = await qrCode(`nc://login/user:${username}&password:${created.token}&server:${edgeURL("")}`,
        "QR code for the Nextcloud app").catch(() => null);
    const opened = openResultDialog("Your app password", [
        copyField("Server (WebDAV)", edgeURL("/dav/")),
        copyField("Username", username), copyField("App password", created.token),
        element("p", {class: "hint"}, "Copy the password now. It won’t be shown again. "
            + "You can revoke it under “Devices and apps”."),
        code, code && element("p", {class: "hint"}, "To sign in to the Nextcloud app, scan this code in the app."),
    ]);
    await opened.finished;
    return true;
}
