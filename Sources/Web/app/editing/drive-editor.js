// The editor for signed-in users.

import * as drive from "../api/drive.js";
import {signOut} from "../api/session.js";
import {chooseEncoding, create} from "../api/text-file.js";
import {promptForName, showConfirmDialog} from "../components/dialog.js";
import {button, element} from "../core/dom.js";
import {source} from "../files/drive-viewer.js";
import {editFile as openSession} from "./app-server.js";
import {listDrafts, removeDrafts} from "./drafts.js";
import {downloadText, showEditor} from "./editor.js";

/**
 * Opens the editor. Once it is closed, returns the file as it was last read or saved.
 *
 * @param {Item} file
 */
export async function editFile(file, feed) {
    const session = await showEditor(openSession(file), {
        path: file.path, markdownURLs: source.markdownURLs,
        chooseEncoding: async name => chooseEncoding(await drive.get(file.id), name),
    });
    const saved = session.file ?? file;
    if (session.status.state !== "ended") feed?.publish({kind: "changed", file: saved});
    return saved;
}

/**
 * Prompts for a name, creates an empty file and opens the editor.
 *
 * @param {Item} folder
 */
export async function createTextFile(folder, extension, feed) {
    const created = await promptForName({
        title: "New file", label: "Name", name: `Untitled.${extension}`, action: "Create",
        save: name => create(folder.id, name.includes(".") ? name : `${name}.${extension}`, new Uint8Array(), null)
            .catch(error => { throw error.status === 412 ? new Error(`“${name}” already exists`) : error; }),
    });
    if (!created) return;
    feed.publish({kind: "changed", file: created});
    await editFile(created, feed);
}

/** Offers the user's unsaved text for download, signs out, and removes it from this browser. Returns false if cancelled. */
export async function signOutAfterDrafts(username) {
    const drafts = listDrafts(username);
    const isConfirmed = drafts.length === 0 || await showConfirmDialog("Sign out without saving?", [
        element("p", {}, "These files have unsaved changes, which signing out removes from this browser."),
        element("ul", {class: "drafts"}, drafts.map(({name, text}) => element("li", {}, element("span", {}, name),
            button("Download", () => downloadText(text, name), {"aria-label": `Download ${name}`})))),
    ], [{text: "Sign out", outcome: true, kind: "danger"}, {text: "Cancel", outcome: false, kind: "primary"}]);
    if (!isConfirmed) return false;
    await signOut(() => removeDrafts(username));
    return true;
}
