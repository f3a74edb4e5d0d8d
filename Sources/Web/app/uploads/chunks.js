// Sends a large file in chunks. The server keeps them, so an upload goes on where it was interrupted.

import {pause, send} from "../core/api.js";
import * as drive from "../core/drive.js";
import {checkEdge, currentEdge, edgeForChunks} from "../core/edges.js";
import {modifiedAt, sendBytes} from "./transfer.js";

/** Files above this size go in chunks. */
export const largeBytes = 8 << 20;

/** As many chunks of a file are sent at the same time. */
const chunksAtOnce = 4;
/** After so many failures of a chunk, the upload pauses when the others have arrived or failed. */
const mostAttempts = 4;
/** While only edges of other hosts answer, an upload that pauses could not go on. */
const mostAttemptsElsewhere = 16;
const pauseMilliseconds = 500;
/** Before another edge is tried. */
const changeMilliseconds = 100;

/** Begins an upload, and returns it as the API describes it. */
export function openUpload(file, path, isNew) {
    return send("POST", "uploads", {body: {
        path, parents: true, keep_both: isNew, size: file.size, modified_at: modifiedAt(file),
        ...(file.type && {mime_type: file.type}),
    }});
}

/**
 * Sends the chunks that the server doesn't have yet.
 *
 * @param id of the upload
 * @param options `path`, where the file goes if its folder was deleted; `turns`; `signal`;
 * `onStart(bytes)` with what the server has; `onProgress(bytes)` with what it has then
 */
export async function sendChunks(file, id, {path, turns, signal, onStart, onProgress}) {
    const upload = await send("GET", `uploads/${id}`, {signal});
    if (upload.status === "uploaded") return;
    const missing = upload.chunks.filter(({url}) => url !== null);
    const sending = new ChunkSending(file, upload, {turns, signal, onProgress});
    onStart(sending.sentBytes);
    try {
        if (await sending.run(missing)) return;
        // The answer with the file was lost, or only this step is missing.
        const {status} = await send("GET", `uploads/${id}`, {signal});
        if (status !== "uploaded") await send("POST", `uploads/${id}/complete`, {signal});
    } catch (error) {
        if (error.kind !== "folder-gone") throw error;
        await drive.ensureFolder(path.split("/").slice(0, -1).join("/"));
        await send("POST", `uploads/${id}/complete`, {body: {path}, signal});
    }
}

class ChunkSending {
    #file;
    #chunkBytes;
    #options;
    /** What the server has of the file, and what is on its way. */
    sentBytes = 0;
    /** How much of it belongs to each chunk that is sent now, by its number. */
    #sent = new Map();
    /** Why a chunk can't be sent now. */
    #problem = null;
    /** Ends the other chunks when the server refuses one. */
    #ending = new AbortController();

    constructor(file, upload, options) {
        this.#file = file;
        this.#chunkBytes = Number(upload.chunk_size);
        this.#options = options;
        for (const {size, url} of upload.chunks) if (url === null) this.sentBytes += Number(size);
    }

    /** @returns whether the server has made the file */
    async run(chunks) {
        const waiting = [...chunks];
        const signal = AbortSignal.any([this.#options.signal, this.#ending.signal]);
        let isFinished = false;
        const work = async () => {
            for (let chunk = waiting.shift(); chunk; chunk = waiting.shift()) {
                const answer = await this.#send(chunk, signal);
                isFinished ||= Boolean(answer.file);
            }
        };
        await Promise.allSettled(Array.from({length: chunksAtOnce}, work));
        if (this.#problem) throw this.#problem;
        return isFinished;
    }

    async #send(chunk, signal) {
        const start = (chunk.number - 1) * this.#chunkBytes;
        const bytes = this.#file.slice(start, start + Number(chunk.size));
        const {pathname, search} = new URL(chunk.url);
        const onProgress = sent => this.#progressed(chunk, Math.min(sent, bytes.size));
        for (let attempts = 1; ; attempts += 1) {
            const edge = edgeForChunks();
            try {
                const send = () => sendBytes(bytes, edge, pathname + search, {attempts, signal, onProgress});
                const answer = await this.#options.turns.run(send, signal);
                this.#progressed(chunk, bytes.size);
                return answer;
            } catch (error) {
                this.#progressed(chunk, 0);
                if (error.status === 0) await checkEdge(edge);
                const isElsewhere = edgeForChunks() !== currentEdge();
                const isOver = attempts >= (isElsewhere ? mostAttemptsElsewhere : mostAttempts);
                if (signal.aborted || !error.isPassing || isOver) {
                    this.#problem ??= error;
                    if (!error.isPassing) this.#ending.abort();
                    throw error;
                }
                await pause(edge === edgeForChunks() ? pauseMilliseconds * attempts : changeMilliseconds);
            }
        }
    }

    #progressed({number}, bytes) {
        this.sentBytes += bytes - (this.#sent.get(number) ?? 0);
        this.#sent.set(number, bytes);
        if (!this.#options.signal.aborted) this.#options.onProgress(this.sentBytes);
    }
}
