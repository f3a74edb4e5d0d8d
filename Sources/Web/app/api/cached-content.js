// Reads files through the cache node, and verifies them against the hash from an edge before anything uses them.

import {blockBytes, contentHash, sha256} from "../core/content-hash.js";
import {avoidCacheNode, hasCacheNode, stallMilliseconds} from "./cache-node.js";
import {send} from "./client.js";

/** A smaller file arrives from an edge in less time than it takes to get its URL. */
const minBytes = 256 << 10;
/** The browser holds the whole file until it is verified. */
const maxBytes = 512 << 20;
/** A response has stalled if it brings less than this in `stallMilliseconds`. */
const minProgressBytes = 160 << 10;

/**
 * Whether `readCached` would try the cache node.
 *
 * @param {Item} file
 */
export function suitsCacheNode(file) {
    const size = Number(file.size);
    return hasCacheNode() && file.kind === "file" && size > minBytes && size <= maxBytes && Boolean(crypto.subtle);
}

/**
 * Requests signed URLs for files in one drive.
 *
 * @param {Payload<"download-urls">["files"]} files
 * @returns {Promise<(SignedURL | null)[]>} null for a file that should come from an edge
 */
export async function signForCacheNode(files) {
    try {
        const response = await send("POST", "download-urls", {body: {files}, timeoutMilliseconds: stallMilliseconds});
        return response.files.map(signed => "problem" in signed || signed.url === signed.origin_url ? null : signed);
    } catch {
        avoidCacheNode();
        return files.map(() => null);
    }
}

/**
 * Returns a file's verified content as a blob, or null if it should come from an edge.
 *
 * @param {Item} file has `isOlder` if it is a previous version
 * @param {{signal?: AbortSignal, onProgress?(fraction: number): void}} options an abort makes it return null
 */
export async function readCached(file, {signal, onProgress} = {}) {
    if (!suitsCacheNode(file)) return null;
    const [signed] = await signForCacheNode([{id: file.id, version_id: file.isOlder ? file.version_id : null}]);
    if (!signed?.content_hash || Number(signed.size) > maxBytes) return null;
    const stall = new AbortController();
    let timer;
    const restartTimer = () => {
        clearTimeout(timer);
        timer = setTimeout(() => stall.abort(), stallMilliseconds);
    };
    try {
        restartTimer();
        const response = await fetch(signed.url,
            {credentials: "omit", redirect: "error", signal: AbortSignal.any([stall.signal, signal].filter(Boolean))});
        // These concern one URL, such as that of a version that was just deleted.
        if ([403, 404].includes(response.status)) return null;
        if (!response.ok) throw new Error(`status ${response.status}`);
        return await readVerified(response.body, signed, fraction => {
            restartTimer();
            onProgress?.(fraction);
        });
    } catch {
        if (!signal?.aborted) avoidCacheNode();
        return null;
    } finally {
        clearTimeout(timer);
        stall.abort();
    }
}

/**
 * Throws unless the stream has exactly the expected content. It hashes one block at a time.
 *
 * @param {SignedURL} expected
 */
async function readVerified(stream, expected, onProgress) {
    const size = Number(expected.size);
    const reader = stream.getReader();
    const block = new Uint8Array(Math.min(size, blockBytes));
    const parts = [];
    const hashes = [];
    let rest = new Uint8Array(0);
    let reported = 0;
    for (let offset = 0; offset < size;) {
        if (rest.length === 0) rest = (await reader.read()).value;
        if (!rest) throw new Error("truncated");
        const taken = rest.subarray(0, Math.min(blockBytes - offset % blockBytes, size - offset));
        block.set(taken, offset % blockBytes);
        const filled = block.subarray(0, offset % blockBytes + taken.length);
        rest = rest.subarray(taken.length);
        offset += taken.length;
        if (offset - reported >= minProgressBytes) {
            reported = offset;
            onProgress(offset / size);
        }
        if (filled.length < blockBytes && offset < size) continue;
        hashes.push(await sha256(filled));
        parts.push(new Blob([filled]));
    }
    // Reading to the end also keeps the connection usable.
    if (rest.length > 0 || !(await reader.read()).done) throw new Error("too long");
    if (await contentHash(hashes) !== expected.content_hash) throw new Error("checksum mismatch");
    // A blob has the app's origin, so its type must not be one that can run scripts.
    return new Blob(parts, {type: "application/octet-stream"});
}
