// Makes a password for a program that knows no other way to sign in, such as a file manager or a phone's app.

import {send} from "../core/api.js";
import {button, element} from "../core/dom.js";
import {edgeURL} from "../core/edges.js";
import {copyField} from "../parts/copy-field.js";
import {askForm, openDialog} from "../parts/dialog.js";
import {field, labelled, select} from "../parts/form.js";
import {codeField} from "./second-factor.js";

const roles = [
    {key: "manager", title: "Everything with your files"},
    {key: "viewer", title: "Only read your files"},
];

/** @returns whether there is another one */
export async function createAppPassword({username}, {needsCode}) {
    const made = await askForm({
        title: "New app password", action: "Create",
        content: [
            field("What is it for?", "label", {required: true, maxlength: 60, placeholder: "Files on my phone"}),
            labelled("The app may do", select(roles, roles[0].key, {name: "role"})),
            field("Your password", "password",
                {type: "password", autocomplete: "current-password", required: true, maxlength: 200}),
            needsCode && codeField(),
        ],
        save: ({label, role, password, code}) => send("POST", "sessions",
            {body: {username, password, label, code: code?.trim(), scope: {role}}}),
    });
    if (!made) return false;
    const opened = openDialog({
        title: "Your app password",
        content: element("div", {class: "made"}, copyField("Server (WebDAV)", edgeURL("/dav/")),
            copyField("Username", username), copyField("App password", made.token),
            element("p", {class: "hint"}, "Copy the password now. Nobody can see it again. "
                + "End it in the list of devices when you don’t need it any more.")),
        buttons: [button("Done", () => opened.close(null), {kind: "primary"})],
        isLasting: true,
    });
    await opened.finished;
    return true;
}
