// Compares a file of the device with one of a drive.

import {send} from "../core/api.js";
import {modifiedAt} from "./transfer.js";

/** The server has a hash of each piece of this size, and their hash as the file's `content_hash`. */
const blockBytes = 4 << 20;
const hashBytes = 32;

/** Whether a file of the drive has the name and the bytes of the one on the device. */
export async function isSame(file, stored, name = file.name) {
    if (stored.kind !== "file" || stored.name.normalize("NFC") !== name.normalize("NFC")) return false;
    if (Number(stored.size) !== file.size) return false;
    if (file.size === 0) return true;
    // Files that came in parts of other sizes have no hash.
    if (!stored.content_hash) return Date.parse(stored.modified_at) === Date.parse(modifiedAt(file));
    return await hashOf(file) === stored.content_hash;
}

/**
 * Whether a file has the bytes that the server has of an upload. Name, size and time don't prove it: some programs keep
 * the time when they change a file.
 */
export async function hasChunksOf(file, uploadID, signal) {
    const upload = await send("GET", `uploads/${uploadID}`, {signal});
    if (upload.status === "uploaded") {
        const stored = await send("GET", `files/${upload.file_id}`, {signal});
        return isSame(file, stored, stored.name);
    }
    for (const chunk of upload.chunks.filter(({url}) => url === null)) {
        const start = (chunk.number - 1) * Number(upload.chunk_size);
        const bytes = await file.slice(start, start + Number(chunk.size)).arrayBuffer();
        const hash = hexadecimal(await sha256(bytes));
        signal.throwIfAborted();
        if (hash !== chunk.sha256) return false;
    }
    return true;
}

async function hashOf(file) {
    const hashes = new Uint8Array(Math.ceil(file.size / blockBytes) * hashBytes);
    for (let start = 0, end = 0; start < file.size; start += blockBytes, end += hashBytes) {
        hashes.set(await sha256(await file.slice(start, start + blockBytes).arrayBuffer()), end);
    }
    return hexadecimal(await sha256(hashes));
}

function hexadecimal(bytes) {
    return Array.from(bytes, byte => byte.toString(16).padStart(2, "0")).join("");
}

async function sha256(bytes) {
    return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
}
