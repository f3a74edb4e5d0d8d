// The copies that Share in Photos publishes. The timeline hides them, so they are deleted with their originals.
//
// A copy without its location has other content than its original. So the server records each copy's original, and
// deletes the copy by itself if both are in one drive. The web app also deletes copies, which covers originals in other
// drives and lets Undo restore them. It recognizes a copy without a record, as from 0.3.0, by its content.

import {contentURL, readContent, send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {isPhoto} from "../files/file-types.js";
import {waitForJob} from "../files/jobs.js";
import {multipartThresholdBytes, openUpload, sendParts} from "../uploads/parts.js";
import {Semaphore} from "../uploads/semaphore.js";
import {sendFile} from "../uploads/transfer.js";
import {mayStripLocation, stripLocation} from "./strip-location.js";

export const sharedFolderName = "Shared photos";
/** Until an upgrade from 0.3.0 is confirmed, the server records no originals. Its old edges don't know the routes. */
const unsupportedStatuses = [404, 405, 501];

/** @param {Item} file @param {Item} folder @param {string} name */
export async function copyWithLocation(file, folder, name) {
    const response = await drive.copy(file, folder, {name});
    if (response.total_items !== undefined) await waitForJob(response);
    return true;
}

/**
 * Returns false, and copies nothing, if the location can't be removed.
 *
 * @param {Item} file
 * @param {Item} folder
 * @param {string} name
 */
export async function copyWithoutLocation(file, folder, name) {
    const blob = mayStripLocation(name) && await stripLocation(await readContent(contentURL(file.id), response => response.blob()));
    if (!blob) return false;
    const copy = new File([blob], name, {type: file.mime_type, lastModified: Date.parse(file.modified_at ?? "") || Date.now()});
    const path = `${folder.id}/${name}`;
    const options = {path, isNew: false, attempts: 1, signal: new AbortController().signal, onStart() {}, onProgress() {}};
    if (copy.size <= multipartThresholdBytes) await sendFile(copy, path, options);
    else await sendParts(copy, (await openUpload(copy, path, false)).id, {...options, semaphore: new Semaphore(2)});
    return true;
}

/** @param {{id: string}} folder */
async function everythingIn(folder) {
    const files = [];
    for (let cursor = /** @type {string | null | undefined} */ (undefined); cursor !== null;) {
        const page = await send("GET", `tree/${folder.id}`, {query: {limit: 10_000, cursor}, isPaged: true});
        files.push(...page.files ?? []);
        cursor = page.next_cursor;
    }
    return /** @type {Item[]} */ (files);
}

/** Returns the ID of each copy's original, by the copy's ID. */
async function readOriginals() {
    const originals = /** @type {Map<string, string>} */ (new Map());
    try {
        for (let cursor = /** @type {string | null | undefined} */ (undefined); cursor !== null;) {
            const page = await send("GET", "me/shared-copies", {query: {cursor}});
            for (const {id, original} of page.copies) originals.set(id, original);
            cursor = page.next_cursor;
        }
    } catch (error) {
        if (!unsupportedStatuses.includes(error.status)) throw error;
    }
    return originals;
}

/** @param {Item & {original?: string}} copy */
export async function recordOriginal({id, original}) {
    try {
        if (original) await send("PUT", `me/shared-copies/${id}`, {body: {original}});
    } catch (error) {
        if (!unsupportedStatuses.includes(error.status)) throw error;
    }
}

/**
 * Returns the shared copies of these files, and of the photos in these folders, each with its recorded `original`.
 *
 * @param {Item[]} items
 */
export async function sharedCopiesOf(items) {
    const root = (await send("GET", "me/photo-folders")).folders.find(({name}) => name === sharedFolderName);
    if (!root) return [];
    const [files, originals] = await Promise.all([everythingIn(root), readOriginals()]);
    const [copies, inside] = [files.filter(isPhoto), new Set(files.map(({id}) => id))];
    let deleted = items;
    for (const item of copies.length > 0 ? items : []) if (item.kind === "folder") deleted = deleted.concat(await everythingIn(item));
    const ids = new Set(deleted.map(({id}) => id));
    const hashes = new Set(deleted.flatMap(({id, content_hash: hash}) => hash && !inside.has(id) ? [hash] : []));
    return copies.map(copy => ({...copy, original: originals.get(copy.id)}))
        .filter(({id, original, content_hash: hash}) => !ids.has(id) && (original ? ids.has(original) : hashes.has(hash ?? "")));
}
