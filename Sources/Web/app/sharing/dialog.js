// Opens the share dialog, which is in the second bundle.

import {showError} from "../components/toasts.js";
import {loadDeferred} from "../core/deferred.js";

/** Dispatches `change` when the user may have changed an item's grants or links. */
export const sharingEvents = new EventTarget();

/** Resolves when the dialog closes. */
export function openShareDialog(file, user) {
    return open(file, deferred => deferred.showShareDialog(file, user));
}

export function openFileRequest(folder, link = null) {
    return open(folder, deferred => deferred.showFileRequest(folder, link));
}

async function open(file, show) {
    try {
        await show(await loadDeferred());
    } catch (error) {
        showError(error, `Couldn’t share “${file.name}”`);
    }
    sharingEvents.dispatchEvent(new Event("change"));
}
