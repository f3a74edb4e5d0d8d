// The uploads that were interrupted, here or in another browser. The server keeps their chunks for some days.

import {send} from "../core/api.js";
import * as drive from "../core/drive.js";
import {placeOf, rememberShared} from "../core/places.js";
import {uploadsKey} from "../core/remembered.js";

/** Those that no tab of this browser is sending. Each has the `place` where the file goes, if it can be read. */
export async function unfinishedUploads() {
    const [{uploads}, {held}] = await Promise.all([send("GET", "uploads"), navigator.locks.query()]);
    const busy = new Set(held.map(({name}) => name));
    const files = readFiles();
    keepFiles(Object.fromEntries(uploads.filter(({id}) => id in files).map(({id}) => [id, files[id]])));
    const idle = uploads.filter(({id}) => !busy.has(lockName(id)));
    const folderIDs = [...new Set(idle.map(upload => upload.parent_id))];
    const places = new Map(await Promise.all(folderIDs.map(async id => [id, await placeIn(id)])));
    return idle.map(upload => ({...upload, place: places.get(upload.parent_id)}));
}

/** Uploaders can't read the folder, and it may be gone. */
async function placeIn(folderID) {
    try {
        const folder = await drive.get(folderID);
        rememberShared(folder);
        return placeOf({path: `${folder.path}/`});
    } catch {
        return null;
    }
}

/** Runs something while no other tab sends the same upload. */
export function holding(id, signal, work) {
    return navigator.locks.request(lockName(id), {signal}, work);
}

export function discardUpload(id) {
    return send("DELETE", `uploads/${id}`);
}

/** Remembers the name of a file, which may get another one in the drive. */
export function rememberFile(id, file) {
    keepFiles({...readFiles(), [id]: file.name});
}

/** Whether an upload can go on with a file. Other bytes must not be mixed with its chunks. */
export function fits(upload, file) {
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

function keepFiles(files) {
    localStorage.setItem(uploadsKey, JSON.stringify(files));
}
