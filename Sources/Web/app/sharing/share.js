// The share dialog, and copying a link with one click.

import {edgeURL} from "../api/edges.js";
import {createLink, linksTo, revealLink} from "../api/sharing.js";
import {copyField} from "../components/copy-field.js";
import {openDialog} from "../components/dialog.js";
import {showError, toast} from "../components/toasts.js";
import {button, element} from "../core/dom.js";
import {linkToFile} from "../core/route.js";
import {sharingEvents} from "./dialog.js";
import {LinksSection} from "./links.js";
import {UsersSection} from "./users.js";

export async function showShareDialog(file, user) {
    const users = new UsersSection(file, user);
    const links = new LinksSection(file);
    const opened = openDialog({
        title: `Share “${file.name}”`, kind: "sharing", content: [users.element, links.element],
        // Only the sections' forms create access: a button here would ignore what has been typed into them.
        buttons: [
            button("Copy internal link", () => copyInternalLink(file), {title: "Works only for users with access"}),
        ],
    });
    users.focus();
    await Promise.all([users.load(), links.load()]);
    await opened.finished;
}

/** Lookups in progress by file ID, so that a double click creates only one link. */
const lookups = new Map();

/**
 * Copies a link with which anyone can view the file, and creates it if the file has no links.
 *
 * @param share opens the share dialog, if the user has to choose the link
 */
export async function copyLink(file, share) {
    if (!lookups.has(file.id)) lookups.set(file.id, viewLink(file).finally(() => lookups.delete(file.id)));
    try {
        const pending = lookups.get(file.id);
        await copy(pending);
        if (!await pending) share(file);
    } catch (error) {
        showError(error, `Couldn’t create a link to “${file.name}”`);
    }
    sharingEvents.dispatchEvent(new Event("change"));
}

export function copyInternalLink(file) {
    return copy(Promise.resolve({path: `/ui/${linkToFile(file)}`, note: "It works only for users with access"}));
}

/** Returns null if the file has a restricted link or a file request, which an open link would bypass. */
async function viewLink(file) {
    const links = await linksTo(file);
    const isOpen = link => link.role === "viewer"
        && !(link.detail || link.label || link.max_downloads || link.password || link.expires_at);
    if (!links.every(isOpen)) return null;
    const [known] = links;
    const {path} = await (known ? revealLink(file, known) : createLink(file, {}));
    return {path, note: "Anyone with the link can view"};
}

/** @param pending a promise of `{path, note}` or null; Safari allows writing to the clipboard only during the click */
async function copy(pending) {
    const text = pending.then(({path}) => new Blob([edgeURL(path)], {type: "text/plain"}));
    // `pending` reports its error below.
    text.catch(() => {});
    let isCopied = true;
    try {
        await navigator.clipboard.write([new ClipboardItem({"text/plain": text})]);
    } catch {
        isCopied = false;
    }
    if (!await pending) return;
    const {path, note} = await pending;
    if (isCopied) return void toast(`Link copied. ${note}`);
    const shown = copyField("Link URL", edgeURL(path));
    openDialog({title: "Copy link", content: [shown, element("p", {class: "hint"}, `${note}.`)]});
    shown.querySelector("input").focus();
}
