// Compares a local file with stored content.

import {send} from "../api/client.js";
import {blockBytes, contentHash, hexadecimal, sha256} from "../core/content-hash.js";
import {partsOf} from "./parts.js";

/** @typedef {{signal?: AbortSignal, onProgress?(fraction: number): void}} Progress */
import {modifiedAt} from "./transfer.js";

const readAheadBlocks = 4;

/**
 * Whether a stored file has the same name and content as a local one.
 *
 * @param {File} file
 * @param {Item} stored
 * @param {Progress & {name?: string}} options `name` is the local one
 */
export async function isSame(file, stored, {name = file.name, ...options} = {}) {
    if (stored.kind !== "file" || stored.name.normalize("NFC") !== name.normalize("NFC")) return false;
    if (stored.damaged || stored.unchecked || stored.scan?.readable === false) return false;
    if (Number(stored.size) !== file.size) return false;
    if (file.size === 0) return true;
    // Files that were uploaded in parts of other sizes have no hash.
    if (!stored.content_hash) return Date.parse(stored.modified_at ?? "") === Date.parse(modifiedAt(file));
    const length = Math.ceil(file.size / blockBytes);
    const blocks = Array.from({length}, (_, index) => pieceOf(file, index, blockBytes));
    const hashes = [];
    for await (const [index, hash] of hashesOf(blocks, options)) hashes[index] = hash;
    return await contentHash(hashes) === stored.content_hash;
}

/**
 * Whether a file matches the parts that the server has received. Name, size and time aren't enough, because some
 * programs preserve the time when they change a file.
 *
 * @param options `signal`; `onProgress(fraction)`
 */
export async function hasPartsOf(file, uploadID, options) {
    const {signal} = options;
    const upload = await send("GET", `uploads/${uploadID}`, {signal});
    if (upload.status === "uploaded") {
        const stored = await send("GET", `files/${upload.file_id}`, {signal});
        return isSame(file, stored, {name: stored.name, ...options});
    }
    const received = partsOf(upload).filter(({url}) => url === null);
    const pieces = received.map(({number}) => pieceOf(file, number - 1, Number(upload.chunk_size)));
    for await (const [index, hash] of hashesOf(pieces, options)) {
        if (hexadecimal(hash) !== received[index].sha256) return false;
    }
    return true;
}

function pieceOf(file, index, pieceBytes) {
    return file.slice(index * pieceBytes, (index + 1) * pieceBytes);
}

/**
 * Yields `[index, hash]` for each piece in order, reading ahead while hashing.
 *
 * @param pieces
 * @param {Progress} progress
 */
async function* hashesOf(pieces, {signal, onProgress}) {
    const pending = [];
    for (const index of pieces.keys()) {
        for (const piece of pieces.slice(index + pending.length, index + readAheadBlocks)) {
            const hash = piece.arrayBuffer().then(sha256);
            // Avoids unhandled rejections if the caller stops early.
            hash.catch(() => {});
            pending.push(hash);
        }
        const hash = await pending.shift();
        signal?.throwIfAborted();
        onProgress?.((index + 1) / pieces.length);
        yield [index, hash];
    }
}
