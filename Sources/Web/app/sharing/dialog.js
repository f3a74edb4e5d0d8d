// Opens the share dialog, which is in the second bundle.

import {showError} from "../components/toasts.js";
import {loadDeferred} from "../core/deferred.js";

/** Dispatches `change` when the user may have changed an item's grants or links. */
export const sharingEvents = new EventTarget();

/** Resolves when the dialog closes. */
export async function openShareDialog(file, user) {
    try {
        await (await loadDeferred()).showShareDialog(file, user);
    } catch (error) {
        showError(error, `Couldn’t share “${file.name}”`);
    }
    sharingEvents.dispatchEvent(new Event("change"));
}
