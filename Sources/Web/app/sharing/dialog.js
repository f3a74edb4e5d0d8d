// The dialog in which a manager of a file or folder shares it.

import {openDialog} from "../parts/dialog.js";
import {LinksOfFile} from "./links.js";
import {UsersOfFile} from "./users.js";

/** Returns when the dialog is closed. */
export async function openSharing(file, user) {
    const users = new UsersOfFile(file, user);
    const links = new LinksOfFile(file);
    const opened = openDialog({
        title: `Share “${file.name}”`, kind: "sharing", content: [users.element, links.element],
    });
    users.focus();
    await Promise.all([users.load(), links.load()]);
    await opened.finished;
}
