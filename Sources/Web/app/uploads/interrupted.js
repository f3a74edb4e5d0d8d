// Uploads that were interrupted in any browser. The server keeps their parts for several days.

import {send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {wholeList} from "../api/lists.js";
import {locationOf, cacheSharedName} from "../core/locations.js";
import {uploadsKey} from "../core/storage.js";

/** Returns the uploads that no tab of this browser is sending, each with its `destination` if that is readable. */
export async function interruptedUploads() {
    const [{uploads}, {held = []}] = await Promise.all([wholeList("uploads", ["uploads"]), navigator.locks.query()]);
    const busy = new Set(held.map(({name}) => name));
    const files = readFiles();
    writeFiles(Object.fromEntries(uploads.filter(({id}) => id in files).map(({id}) => [id, files[id]])));
    const idle = uploads.filter(({id}) => !busy.has(lockName(id)));
    const folderIDs = [...new Set(idle.map(upload => upload.parent_id))];
    const destinations = new Map(await Promise.all(folderIDs.map(async id =>
        /** @type {const} */ ([id, await describeFolder(id)]))));
    return idle.map(upload => ({...upload, destination: destinations.get(upload.parent_id)}));
}

/** Returns null if the folder is gone or the user can only upload to it. */
async function describeFolder(folderID) {
    try {
        const folder = await drive.get(folderID);
        cacheSharedName(folder);
        return locationOf({path: `${folder.path}/`});
    } catch {
        return null;
    }
}

/** Runs `work` while no other tab sends the same upload. */
export function withUploadLock(id, signal, work) {
    return navigator.locks.request(lockName(id), {signal}, work);
}

export function discardUpload(id) {
    return send("DELETE", `uploads/${id}`);
}

/** Records a file's local name, which may differ from its name in the drive. */
export function rememberFile(id, file) {
    writeFiles({...readFiles(), [id]: file.name});
}

/** Whether a file has the name, size and modification time of an interrupted upload. */
export function matchesFile(upload, file) {
    const {modifiedAt} = upload;
    return hasNameAndSize(upload, file) && (modifiedAt === null || file.lastModified === Date.parse(modifiedAt));
}

export function hasNameAndSize({serverID, name, size}, file) {
    return file.size === size && file.name === (readFiles()[serverID] ?? name);
}

function lockName(id) {
    return `holdfast-upload-${id}`;
}

function readFiles() {
    return JSON.parse(localStorage.getItem(uploadsKey) ?? "{}");
}

function writeFiles(files) {
    localStorage.setItem(uploadsKey, JSON.stringify(files));
}
