// The share dialog.

import {openDialog} from "../components/dialog.js";
import {LinksSection} from "./links.js";
import {UsersSection} from "./users.js";

/** Resolves when the dialog closes. */
export async function openShareDialog(file, user) {
    const users = new UsersSection(file, user);
    const links = new LinksSection(file);
    const opened = openDialog({
        title: `Share “${file.name}”`, kind: "sharing", content: [users.element, links.element],
    });
    users.focus();
    await Promise.all([users.load(), links.load()]);
    await opened.finished;
}
