// Warns when a client has deleted many files at once, and offers to restore them.

import {send} from "../api/client.js";
import {toast, showError} from "../components/toasts.js";
import * as format from "../core/format.js";
import {titleOfRoot} from "../core/locations.js";
import {ownDeletions} from "./actions.js";

const seenKey = "holdfast.deletions-seen";
const restoreLimitSeconds = 600;
/** The visible toasts by deletion. */
const shown = new Map();

export async function showMassDeletions() {
    const {deletions} = await send("GET", "trash/mass-deletions");
    const known = new Set(deletions.map(keyOf));
    for (const [key, close] of shown) {
        if (known.has(key)) continue;
        // It has been restored in the meantime.
        close();
        shown.delete(key);
    }
    for (const deletion of deletions) show(deletion);
}

function keyOf({drive, since}) {
    return `${drive} ${since}`;
}

function show(deletion) {
    const key = keyOf(deletion);
    if (seen().includes(key) || wasHere(deletion)) return;
    // A deletion in progress grows with each check.
    if (shown.has(key)) return shown.get(key).setText(describe(deletion));
    shown.set(key, toast(describe(deletion), {
        kind: "warning",
        action: {text: "Restore all", run: () => restore(deletion, key)},
        onDismiss: () => localStorage.setItem(seenKey, JSON.stringify([key, ...seen()].slice(0, 50))),
    }));
}

function wasHere({drive, since, until}) {
    return ownDeletions.some(known => known.drive === drive && known.since <= since && until <= known.until);
}

function describe({items, drive, since, deleted_by: users}) {
    return `${format.count(items, "item")} deleted in “${titleOfRoot(drive)}” by ${users.join(", ")}, `
        + format.date(since);
}

function seen() {
    try {
        return JSON.parse(localStorage.getItem(seenKey)) ?? [];
    } catch {
        return [];
    }
}

async function restore({drive, since}, key) {
    const end = toast("Restoring…", {kind: "busy"});
    try {
        // More may have been deleted since the toast was shown.
        const {deletions} = await send("GET", "trash/mass-deletions");
        const whole = deletions.find(known => known.drive === drive && known.since === since);
        const {restored, failed, truncated} = !whole ? {restored: 0, failed: 0} : await send("POST", "trash/restore",
            {body: {drive, since, until: whole.until}, waitSeconds: restoreLimitSeconds});
        if (failed > 0) toast(`Couldn’t restore ${format.count(failed, "item")}. Check the trash`,
            {kind: "problem"});
        else if (truncated) toast(`Restored ${format.count(restored, "item")}. Check the trash for more`,
            {kind: "warning"});
        else toast(restored > 0 ? "All items restored" : "These items were already restored");
    } catch (error) {
        showError(error, "Couldn’t restore all items");
    } finally {
        shown.delete(key);
        end();
    }
}
