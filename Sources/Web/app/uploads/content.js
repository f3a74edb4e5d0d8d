// Compares a file of the device with one of a drive.

import {send} from "../core/api.js";
import {modifiedAt} from "./transfer.js";

/** The server has a hash of each piece of this size, and their hash as the file's `content_hash`. */
const blockBytes = 4 << 20;
const hashBytes = 32;
const piecesAtOnce = 4;

/**
 * Whether a file of the drive has the name and the bytes of the one on the device.
 *
 * @param options `name` of the file on the device; `signal`; `onProgress(fraction)` with how much is compared
 */
export async function isSame(file, stored, {name = file.name, ...options} = {}) {
    if (stored.kind !== "file" || stored.name.normalize("NFC") !== name.normalize("NFC")) return false;
    if (Number(stored.size) !== file.size) return false;
    if (file.size === 0) return true;
    // Files that came in parts of other sizes have no hash.
    if (!stored.content_hash) return Date.parse(stored.modified_at) === Date.parse(modifiedAt(file));
    const length = Math.ceil(file.size / blockBytes);
    const blocks = Array.from({length}, (_, index) => pieceOf(file, index, blockBytes));
    const hashes = new Uint8Array(length * hashBytes);
    for await (const [index, hash] of hashesOf(blocks, options)) hashes.set(hash, index * hashBytes);
    return hexadecimal(await sha256(hashes)) === stored.content_hash;
}

/**
 * Whether a file has the bytes that the server has of an upload. Name, size and time don't prove it: some programs keep
 * the time when they change a file.
 *
 * @param options `signal`; `onProgress(fraction)` with how much is compared
 */
export async function hasChunksOf(file, uploadID, options) {
    const {signal} = options;
    const upload = await send("GET", `uploads/${uploadID}`, {signal});
    if (upload.status === "uploaded") {
        const stored = await send("GET", `files/${upload.file_id}`, {signal});
        return isSame(file, stored, {name: stored.name, ...options});
    }
    const arrived = upload.chunks.filter(({url}) => url === null);
    const pieces = arrived.map(({number}) => pieceOf(file, number - 1, Number(upload.chunk_size)));
    for await (const [index, hash] of hashesOf(pieces, options)) {
        if (hexadecimal(hash) !== arrived[index].sha256) return false;
    }
    return true;
}

function pieceOf(file, index, pieceBytes) {
    return file.slice(index * pieceBytes, (index + 1) * pieceBytes);
}

/** Yields `[index, hash]` for each piece in order. The browser reads the next ones while it hashes one. */
async function* hashesOf(pieces, {signal, onProgress}) {
    const begun = [];
    for (const index of pieces.keys()) {
        for (const piece of pieces.slice(index + begun.length, index + piecesAtOnce)) {
            const hash = piece.arrayBuffer().then(sha256);
            // Nobody waits for the later ones if one fails or differs.
            hash.catch(() => {});
            begun.push(hash);
        }
        const hash = await begun.shift();
        signal?.throwIfAborted();
        onProgress?.((index + 1) / pieces.length);
        yield [index, hash];
    }
}

function hexadecimal(bytes) {
    return Array.from(bytes, byte => byte.toString(16).padStart(2, "0")).join("");
}

async function sha256(bytes) {
    return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
}
