// Opens the share dialog, which is in the second bundle.

import {showError} from "../components/toasts.js";
import {loadDeferred} from "../core/deferred.js";

/** Dispatches `change` when the user may have changed an item's grants or links. */
export const sharingEvents = new EventTarget();

/**
 * Resolves when the dialog closes.
 *
 * @param {Item} file
 * @param {Me} user
 */
export function openShareDialog(file, user) {
    return open(file, deferred => deferred.showShareDialog(file, user));
}

/** @param {Item} folder @param {Link | null} link */
export function openFileRequest(folder, link = null) {
    return open(folder, deferred => deferred.showFileRequest(folder, link));
}

/** The dialog appears once it has loaded, and a second click meanwhile must not open another. */
let isOpen = false;

/** @param {Item} file */
async function open(file, show) {
    if (isOpen) return;
    isOpen = true;
    try {
        await show(await loadDeferred());
    } catch (error) {
        showError(error, `Couldn’t share “${file.name}”`);
    }
    isOpen = false;
    sharingEvents.dispatchEvent(new Event("change"));
}
