// Uploads a large file in chunks. The server keeps them, so an interrupted upload can resume.

import {scaled, sleep, send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {checkEdge, currentEdge, edgeForChunks} from "../api/edges.js";
import {modifiedAt, sendBytes} from "./transfer.js";

/** Larger files are uploaded in chunks. */
export const chunkedThresholdBytes = 8 << 20;

/** Per file. */
const maxConcurrentChunks = 4;
/** After this many failures of a chunk, the upload backs off once the other chunks have settled. */
const maxAttempts = 4;
/** Higher, because an upload that backs off can't resume while only edges on other hosts respond. */
const maxAttemptsOnFallback = 16;
const retryDelayMilliseconds = 500;
const failoverDelayMilliseconds = 100;

/** Creates an upload and returns it. */
export function openUpload(file, path, isNew) {
    return send("POST", "uploads", {body: {
        path, parents: true, keep_both: isNew, size: file.size, modified_at: modifiedAt(file),
        ...(file.type && {mime_type: file.type}),
    }});
}

/**
 * The server lists the chunks of every upload that isn't complete.
 *
 * @param {Reply<"uploads/ID">} upload
 */
export function chunksOf({chunks}) {
    if (!chunks) throw new Error("The server didn’t list the upload’s chunks");
    return chunks;
}

/**
 * Sends the chunks that the server is missing.
 *
 * @param {File} file
 * @param {string} id the upload's ID
 * @param options `path`, the destination if the folder was deleted; `semaphore`; `signal`; `onStart(bytes)` with the
 * bytes already on the server; `onProgress(bytes)` with the total so far
 */
export async function sendChunks(file, id, {path, semaphore, signal, onStart, onProgress}) {
    const upload = await send("GET", `uploads/${id}`, {signal});
    if (upload.status === "uploaded") return;
    const missing = chunksOf(upload).filter(({url}) => url !== null);
    const sender = new ChunkSender(file, upload, {semaphore, signal, onProgress});
    onStart(sender.sentBytes);
    try {
        if (await sender.run(missing)) return;
        // Either the final response was lost, or only the completion is missing.
        const {status} = await send("GET", `uploads/${id}`, {signal});
        if (status !== "uploaded") await send("POST", `uploads/${id}/complete`, {signal});
    } catch (error) {
        if (error.kind !== "folder-gone") throw error;
        await drive.ensureFolder(path.split("/").slice(0, -1).join("/"));
        await send("POST", `uploads/${id}/complete`, {body: {path}, signal});
    }
}

class ChunkSender {
    #file;
    #chunkBytes;
    #options;
    /** The bytes on the server or in flight. */
    sentBytes = 0;
    /** The bytes sent by chunk number. */
    #sent = new Map();
    /** The first error that retries didn't resolve. */
    #problem = null;
    /** Aborts the other chunks when the server rejects one. */
    #lifetime = new AbortController();

    /** @param {Reply<"uploads/ID">} upload */
    constructor(file, upload, options) {
        this.#file = file;
        this.#chunkBytes = Number(upload.chunk_size);
        this.#options = options;
        for (const {size, url} of chunksOf(upload)) if (url === null) this.sentBytes += Number(size);
    }

    /**
     * @param {ReturnType<typeof chunksOf>} chunks
     * @returns whether the server has completed the file
     */
    async run(chunks) {
        const waiting = [...chunks];
        const signal = AbortSignal.any([this.#options.signal, this.#lifetime.signal]);
        let isFinished = false;
        const work = async () => {
            for (let chunk = waiting.shift(); chunk; chunk = waiting.shift()) {
                const response = await this.#send(chunk, signal);
                isFinished ||= Boolean(response.file);
            }
        };
        await Promise.allSettled(Array.from({length: scaled(maxConcurrentChunks)}, work));
        if (this.#problem) throw this.#problem;
        return isFinished;
    }

    /** @param {ReturnType<typeof chunksOf>[number]} chunk */
    async #send(chunk, signal) {
        const start = (chunk.number - 1) * this.#chunkBytes;
        const bytes = this.#file.slice(start, start + Number(chunk.size));
        const {pathname, search} = new URL(/** @type {string} */ (chunk.url));
        const onProgress = sent => this.#progressed(chunk, Math.min(sent, bytes.size));
        for (let attempts = 1; ; attempts += 1) {
            const edge = edgeForChunks();
            try {
                const send = () => sendBytes(bytes, edge, pathname + search, {attempts, signal, onProgress});
                const response = await this.#options.semaphore.run(send, signal);
                this.#progressed(chunk, bytes.size);
                return response;
            } catch (error) {
                this.#progressed(chunk, 0);
                if (error.status === 0) await checkEdge(edge);
                const isOnFallback = edgeForChunks() !== currentEdge();
                const isExhausted = error.isBusy || attempts >= (isOnFallback ? maxAttemptsOnFallback : maxAttempts);
                if (signal.aborted || !error.isTransient || isExhausted) {
                    this.#problem ??= error;
                    if (!error.isTransient) this.#lifetime.abort();
                    throw error;
                }
                await sleep(edge === edgeForChunks() ? retryDelayMilliseconds * attempts : failoverDelayMilliseconds);
            }
        }
    }

    /** @param {{number: number}} options */
    #progressed({number}, bytes) {
        this.sentBytes += bytes - (this.#sent.get(number) ?? 0);
        this.#sent.set(number, bytes);
        if (!this.#options.signal.aborted) this.#options.onProgress(this.sentBytes);
    }
}
