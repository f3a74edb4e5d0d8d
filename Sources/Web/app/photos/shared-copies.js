// The copies that Share in Photos publishes. The timeline hides them, so they are deleted with their originals.
//
// A copy without its location has other content than its original. So the folder of all shares has a file that maps each
// copy's ID to its original's. A copy that isn't in it, as from 0.3.0, is recognized by its content.

import {contentURL, readContent, send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {isPhoto} from "../files/file-types.js";
import {waitForJob} from "../files/jobs.js";
import {multipartThresholdBytes, openUpload, sendParts} from "../uploads/parts.js";
import {Semaphore} from "../uploads/semaphore.js";
import {sendFile} from "../uploads/transfer.js";
import {mayStripLocation, stripLocation} from "./strip-location.js";

export const sharedFolderName = "Shared photos";
const originalsName = ".originals.json";
const maxAttempts = 5;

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

/** @param {{id: string}} root the folder of all shares */
async function readShares(root) {
    const files = await everythingIn(root);
    const list = files.find(({name, parent_id}) => name === originalsName && parent_id === root.id);
    const [originals, etag] = !list ? [] : await readContent(contentURL(list.id),
        async response => [await response.json().catch(() => null), response.headers.get("ETag")], {cache: "no-store"});
    return {files, originals: originals ?? {}, etag};
}

/**
 * Adds to the map of originals. The entries of deleted copies stay, since those may be restored.
 *
 * @param {{id: string}} root
 * @param {Record<string, string>} added
 */
export async function recordOriginals(root, added) {
    for (let attempts = 1; ; attempts += 1) {
        const {originals, etag} = await readShares(root);
        const headers = {"X-Requested-With": "holdfast", ...etag ? {"If-Match": etag} : {"If-None-Match": "*"}};
        try {
            return await readContent(contentURL(`${root.id}/${originalsName}`), async () => {},
                {method: "PUT", headers, body: JSON.stringify({...originals, ...added})});
        } catch (error) {
            // Another tab has shared photos meanwhile.
            if (error.status !== 412 || attempts === maxAttempts) throw error;
        }
    }
}

/**
 * Returns the shared copies of these files, and of the photos in these folders.
 *
 * @param {Item[]} items
 */
export async function sharedCopiesOf(items) {
    const root = (await send("GET", "me/photo-folders")).folders.find(({name}) => name === sharedFolderName);
    if (!root) return [];
    const {files, originals} = await readShares(root);
    const [copies, inside] = [files.filter(isPhoto), new Set(files.map(({id}) => id))];
    let deleted = items;
    for (const item of copies.length > 0 ? items : []) if (item.kind === "folder") deleted = deleted.concat(await everythingIn(item));
    const ids = new Set(deleted.map(({id}) => id));
    const hashes = new Set(deleted.flatMap(({id, content_hash: hash}) => hash && !inside.has(id) ? [hash] : []));
    return copies.filter(({id, content_hash: hash}) => !ids.has(id) && (originals[id] ? ids.has(originals[id]) : hashes.has(hash ?? "")));
}
