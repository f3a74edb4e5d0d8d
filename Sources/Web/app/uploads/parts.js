// Uploads a large file in parts. The server keeps them, so an interrupted upload can resume.

import {scaled, sleep, send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {checkEdge, currentEdge, edgeForParts} from "../api/edges.js";
import {modifiedAt, sendBytes} from "./transfer.js";

/** Larger files are uploaded in parts. */
export const multipartThresholdBytes = 8 << 20;

/** Per file. */
const maxConcurrentParts = 4;
/** After this many failures of a part, the upload backs off once the other parts have settled. */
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
 * The server lists the parts of every upload that isn't complete.
 *
 * @param {Reply<"uploads/ID">} upload
 */
export function partsOf({chunks: parts}) {
    if (!parts) throw new Error("The server didn’t list the upload’s parts");
    return parts;
}

/**
 * Sends the parts that the server is missing.
 *
 * @param {File} file
 * @param {string} id the upload's ID
 * @param options `path`, the destination if the folder was deleted; `semaphore`; `signal`; `onStart(bytes)` with the
 * bytes already on the server; `onProgress(bytes)` with the total so far
 */
export async function sendParts(file, id, {path, semaphore, signal, onStart, onProgress}) {
    const upload = await send("GET", `uploads/${id}`, {signal});
    if (upload.status === "uploaded") return;
    const missing = partsOf(upload).filter(({url}) => url !== null);
    const sender = new PartSender(file, upload, {semaphore, signal, onProgress});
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

class PartSender {
    #file;
    #partBytes;
    #options;
    /** The bytes on the server or in flight. */
    sentBytes = 0;
    /** The bytes sent by part number. */
    #sent = new Map();
    /** The first error that retries didn't resolve. */
    #problem = null;
    /** Aborts the other parts when the server rejects one. */
    #lifetime = new AbortController();

    /** @param {Reply<"uploads/ID">} upload */
    constructor(file, upload, options) {
        this.#file = file;
        this.#partBytes = Number(upload.chunk_size);
        this.#options = options;
        for (const {size, url} of partsOf(upload)) if (url === null) this.sentBytes += Number(size);
    }

    /**
     * @param {ReturnType<typeof partsOf>} parts
     * @returns whether the server has completed the file
     */
    async run(parts) {
        const waiting = [...parts];
        const signal = AbortSignal.any([this.#options.signal, this.#lifetime.signal]);
        let isFinished = false;
        const work = async () => {
            for (let part = waiting.shift(); part; part = waiting.shift()) {
                const response = await this.#send(part, signal);
                isFinished ||= Boolean(response.file);
            }
        };
        await Promise.allSettled(Array.from({length: scaled(maxConcurrentParts)}, work));
        if (this.#problem) throw this.#problem;
        return isFinished;
    }

    /** @param {ReturnType<typeof partsOf>[number]} part */
    async #send(part, signal) {
        const start = (part.number - 1) * this.#partBytes;
        const bytes = this.#file.slice(start, start + Number(part.size));
        const {pathname, search} = new URL(/** @type {string} */ (part.url));
        const onProgress = sent => this.#progressed(part, Math.min(sent, bytes.size));
        for (let attempts = 1; ; attempts += 1) {
            const edge = edgeForParts();
            try {
                const send = () => sendBytes(bytes, edge, pathname + search, {attempts, signal, onProgress});
                const response = await this.#options.semaphore.run(send, signal);
                this.#progressed(part, bytes.size);
                return response;
            } catch (error) {
                this.#progressed(part, 0);
                if (error.status === 0) await checkEdge(edge);
                const isOnFallback = edgeForParts() !== currentEdge();
                const isExhausted = error.isBusy || attempts >= (isOnFallback ? maxAttemptsOnFallback : maxAttempts);
                if (signal.aborted || !error.isTransient || isExhausted) {
                    this.#problem ??= error;
                    if (!error.isTransient) this.#lifetime.abort();
                    throw error;
                }
                await sleep(edge === edgeForParts() ? retryDelayMilliseconds * attempts : failoverDelayMilliseconds);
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
