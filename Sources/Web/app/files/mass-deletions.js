// Tells users when a program has deleted many files at once, and brings the files back.

import {send} from "../core/api.js";
import * as format from "../core/format.js";
import {titleOfTop} from "../core/places.js";
import {notify, report} from "../parts/notices.js";
import {deletionsHere} from "./actions.js";

const seenKey = "holdfast.deletions-seen";
const restoreLimitSeconds = 600;
/** The notices that are on the page, by the deletions that they are about. */
const shown = new Map();

export async function showMassDeletions() {
    const {deletions} = await send("GET", "trash/mass-deletions");
    const known = new Set(deletions.map(keyOf));
    for (const [key, close] of shown) {
        if (known.has(key)) continue;
        // Somebody has restored it.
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
    // While it goes on, each look finds more of it.
    if (shown.has(key)) return shown.get(key).say(describe(deletion));
    shown.set(key, notify(describe(deletion), {
        kind: "lasting",
        action: {text: "Restore all", run: () => restore(deletion, key)},
        onDismiss: () => localStorage.setItem(seenKey, JSON.stringify([key, ...seen()].slice(0, 50))),
    }));
}

function wasHere({drive, since, until}) {
    return deletionsHere.some(known => known.drive === drive && known.since <= since && until <= known.until);
}

function describe({items, drive, since, deleted_by: users}) {
    return `${format.count(items, "item")} deleted in “${titleOfTop(drive)}” by ${users.join(", ")}, `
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
    const end = notify("Restoring…", {kind: "busy"});
    try {
        // It may have gone on since the page heard of it.
        const {deletions} = await send("GET", "trash/mass-deletions");
        const whole = deletions.find(known => known.drive === drive && known.since === since);
        const {restored, failed} = !whole ? {restored: 0, failed: 0} : await send("POST", "trash/restore",
            {body: {drive, since, until: whole.until}, waitSeconds: restoreLimitSeconds});
        if (failed > 0) notify(`${format.count(failed, "item")} could not be restored. Look into the trash`,
            {kind: "problem"});
        else notify(restored > 0 ? "Everything is back" : "Somebody has restored it already");
    } catch (error) {
        report(error, "Not everything is restored. Try again");
    } finally {
        shown.delete(key);
        end();
    }
}
