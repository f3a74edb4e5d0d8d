// The dialog in which a manager of a file or folder shares it.

import {openDialog} from "../parts/dialog.js";
import {LinksOfFile} from "./links.js";
import {PeopleOfFile} from "./people.js";

/** Returns when the dialog is closed. */
export async function openSharing(file, person) {
    const people = new PeopleOfFile(file, person);
    const links = new LinksOfFile(file);
    const opened = openDialog({
        title: `Share “${file.name}”`, kind: "sharing", content: [people.element, links.element],
    });
    people.focus();
    await Promise.all([people.load(), links.load()]);
    await opened.finished;
}
