// What becomes of unsaved text when the file is replaced: it is carried over, or saved as a conflict copy.
//
// Yjs merges edits in any order and any number of times, but only among documents that descend from the same seed: an
// *epoch*. A write from outside, such as by sync, has no Yjs state, so it ends the epoch, and the next reader seeds
// a new one. The hard part is the text that was unsaved at that moment.
//
// Say Ada types "x", and Ben has received it when sync replaces the file. If both carried their unsaved text over, the
// file would get "xx". And if Ben had saved the "x" while Ada was offline, sync's version already has it. So:
// 1. An editor carries over only what it typed itself. No one else does that for it.
// 2. It does so only if it knows the last save of the old epoch, and with it which of its changes the file never had.
// 3. Otherwise, or if both sides changed the same place, its text becomes a conflict copy.
// 4. Every save is conditional on the version that the document contains, so nothing is overwritten. An epoch that has
//    ended is saved again only if the server dropped its state, so rule 2 covers all that we left since our last save.
// 5. An editor keeps a draft until the file has its changes, whoever else has received them.
// 6. A conflict copy has the whole old text, from which something may have been deleted before the file was shared. So it
//    names the state that it comes from, and the server refuses it where a reader couldn't see that. The user decides then.

import {splitName} from "../files/names.js";
import {encodeDocument} from "../files/text-document.js";
import {changesBetween, rebase} from "./changes.js";
import {hash, nameToRemember} from "./version.js";

/** @typedef {import("../files/text-document.js").TextDocument} TextDocument */

/** The server forgets saves after 30 days, so their absence proves nothing about a base that is much older than this. */
const maxBaseMilliseconds = 86_400_000;
const maxSaveIDs = 64;
/** A save's ID begins with this many digits of its epoch. */
export const epochDigits = 4;

/**
 * Returns the changes to repeat in the new epoch by rules 1 to 3, or null if the text must become a conflict copy.
 *
 * @param {import("./shared-text.js").SharedText} old
 * @param {import("./session.js").Base} base the latest version that `old` contains
 * @param {TextDocument} theirs what the file has now
 * @param {{saveIDs: string[], leftEpochs: Set<string>, now: number}} history
 * @returns {Editing.Change[] | null}
 */
export function changesToCarry(old, {content, lastSave, time}, theirs, {saveIDs, leftEpochs, now}) {
    const count = lastSave === null ? saveIDs.length : saveIDs.indexOf(lastSave);
    const knowsLastSave = count >= 0 && count < maxSaveIDs
        && now - time < maxBaseMilliseconds
        && !saveIDs.slice(0, count).some(id => leftEpochs.has(id.slice(0, epochDigits)));
    // Choosing the former encoding again would revive the old epoch, in which a peer may still hold our changes.
    const canMerge = !old.hasInherited && theirs.encoding.name === content.encoding.name
        && (knowsLastSave || theirs.text === content.text);
    return !old.hasOwnChanges || old.text === theirs.text ? []
        : canMerge ? rebase(old.ownChanges(), changesBetween(content.text, theirs.text)) : null;
}

const maxNameBytes = 255;

/**
 * Inserts a label before the extension, and cuts the name only if the result would be too long.
 *
 * @param {string} name
 * @param {string} label
 */
function withLabel(name, label) {
    const [stem, suffix] = splitName(name).map(part => [...part]);
    const joined = () => stem.join("") + label + suffix.join("");
    while (new TextEncoder().encode(joined()).length > maxNameBytes) (stem.length > 1 ? stem : suffix).pop();
    return joined();
}

/**
 * Saves a text beside the file, and returns the copy's name. That follows from the text, so a retry, or another editor
 * with the same text, creates no second copy.
 *
 * @param {Editing.Server} server
 * @param {TextDocument} content
 * @param {string} text
 * @param {Editing.CopyOptions} options
 */
export async function createCopy(server, content, text, options = {}) {
    const name = withLabel(server.name, ` (conflicted copy ${hash(text).slice(-10)})`);
    const bytes = encodeDocument(content, text);
    const encoding = bytes && nameToRemember({...content, text});
    await server.create(name, bytes ?? new TextEncoder().encode(text), encoding, options);
    return name;
}
