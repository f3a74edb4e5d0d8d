// The dialog that lists the locks on an item and in it, and lets managers break them.

import * as drive from "../api/drive.js";
import {openDialog} from "../components/dialog.js";
import {showError} from "../components/toasts.js";
import {button, element} from "../core/dom.js";
import * as format from "../core/format.js";
import {nameOf} from "../core/display-names.js";
import {canShare} from "../core/roles.js";

/** Each listed lock may cost a request for its file's name. */
const maxListed = 50;

/** @param {Item} file */
export async function showLocks(file, feed) {
    /** @type {Reply<"files/ID/locks">["locks"]} */
    let locks;
    let names;
    try {
        locks = await drive.locksOf(file);
        names = await Promise.all(locks.slice(0, maxListed).map(async ({file_id: id}) =>
            id === file.id ? file.name : (await drive.get(id)).name));
    } catch (error) {
        showError(error, `Couldn’t load the locks of “${file.name}”`);
        return;
    }
    /** @param {typeof locks[0]} lock */
    const unlock = async (lock, name) => {
        try {
            await drive.unlock(lock);
        } catch (error) {
            if (error.kind !== "no-such-lock") {
                showError(error, `Couldn’t unlock “${name}”`);
                return;
            }
        }
        if (lock.file_id === file.id) feed.publish({kind: "changed", file: {...file, locked_by: null}});
        opened.close(null);
        if (locks.length > 1) await showLocks(file, feed);
    };
    const rows = names.map((name, index) => element("li", {},
        element("div", {}, element("strong", {}, name),
            element("small", {}, "Locked by ", nameOf(locks[index].locked_by),
                ` until ${format.exactDate(locks[index].expires_at)}`)),
        canShare(file) && button("Unlock", () => unlock(locks[index], name), {"aria-label": `Unlock ${name}`})));
    const opened = openDialog({
        title: `Locks on “${file.name}”`, kind: "versions",
        content: [
            element("ul", {class: "plain-list"}, rows),
            element("p", {class: "hint"}, locks.length === 0
                ? "Nothing is locked. Office applications and the desktop and mobile apps can lock files."
                : "Nobody else can change a locked file. If you unlock it, its holder may be unable to save."),
        ],
        buttons: [],
    });
}
