// Sends file content with XMLHttpRequest, because `fetch` doesn't report upload progress.

import {contentURL, networkErrorMessage, noteSuccess, problem, Problem, defaultHeaders} from "../api/client.js";
import {withFailover} from "../api/edges.js";
import {queryString} from "../api/queries.js";
import {compress, noteTransfer, pauseCompression} from "./compression.js";

/**
 * A connection without progress for this long counts as lost. On slow networks the last part drains from the socket
 * buffer without progress events, so the timeout is at least the time elapsed so far, and doubles with each attempt.
 */
const stallTimeoutMilliseconds = {min: 10_000, max: 60_000};
/**
 * How a compressed body fails where a plain one may succeed. An edge that is busy responds with 415, which a page of
 * another origin may see as a network error. A body that a proxy or browser has damaged gets 400.
 */
const codingStatuses = [0, 400, 415];

let requestsInFlight = 0;

/**
 * Uploads a file in one request.
 *
 * @param {File} file
 * @param {string} path the destination's API path
 * @param options `isNew`: fail if the file exists; `attempts`: the number of this attempt; `signal`;
 * `onProgress(bytes)`
 * @returns the stored file
 * @throws {Problem}
 */
export function sendFile(file, path, {isNew, attempts, signal, onProgress}) {
    const query = queryString({parents: true, modified_at: modifiedAt(file)});
    const headers = isNew ? {"If-None-Match": "*"} : {};
    const options = {headers, usesSession: true, attempts, signal, onProgress};
    return withFailover(edge => sendBytes(file, edge, contentURL(path) + query, options), {isIdempotent: true});
}

/**
 * Sends a file or part to an edge with PUT, compressed if that saves time, and returns the response's JSON.
 *
 * @param options `usesSession`: false for signed URLs, which also work on edges that don't accept the cookie
 */
export async function sendBytes(bytes, edge, path, options) {
    const plain = bytes instanceof Blob ? bytes : new Blob([bytes]);
    const compressed = await compress(plain);
    if (compressed) {
        const headers = {...options.headers, "Content-Encoding": "gzip", "X-Decoded-Content-Length": plain.size};
        const onProgress = sent => options.onProgress(Math.floor(sent / compressed.size * plain.size));
        try {
            return await put(compressed, edge, path, {...options, headers, onProgress});
        } catch (error) {
            if (!codingStatuses.includes(error.status) || error.kind === "no-response") throw error;
            pauseCompression();
        }
    }
    return put(bytes, edge, path, options);
}

function put(bytes, edge, path, options) {
    const {headers = {}, usesSession = false, attempts, signal, onProgress} = options;
    return new Promise((resolve, reject) => {
        const request = new XMLHttpRequest();
        request.open("PUT", edge.origin + path);
        request.withCredentials = usesSession;
        for (const [name, value] of Object.entries({...defaultHeaders, ...headers})) {
            request.setRequestHeader(name, value);
        }
        let timer;
        const abort = () => request.abort();
        const start = performance.now();
        const {min, max} = stallTimeoutMilliseconds;
        const restartTimer = () => {
            clearTimeout(timer);
            const limit = Math.max(performance.now() - start, min * 2 ** (attempts - 1));
            timer = setTimeout(abort, Math.min(limit, max));
        };
        request.upload.onprogress = event => {
            restartTimer();
            onProgress(event.loaded);
        };
        let type = "";
        request.onabort = () => { type = "no-response"; };
        request.onloadend = () => {
            clearTimeout(timer);
            for (const source of signals) source.removeEventListener("abort", abort);
            const {status} = request;
            const json = parse(request.responseText);
            if (status >= 200 && status < 300) {
                noteSuccess();
                const milliseconds = performance.now() - start - serverMilliseconds(request);
                noteTransfer(bytes.size ?? bytes.length, milliseconds, requestsInFlight);
            }
            requestsInFlight -= 1;
            if (signal.aborted) reject(signal.reason);
            else if (status === 0) reject(new Problem(0, {detail: networkErrorMessage, type}));
            else if (status < 300) resolve(json);
            else reject(problem(status, json, request.getResponseHeader("Retry-After")));
        };
        const signals = [signal, edge.abandoned];
        for (const source of signals) source.addEventListener("abort", abort);
        restartTimer();
        requestsInFlight += 1;
        request.send(bytes);
        if (signal.aborted || edge.abandoned.aborted) abort();
    });
}

/** The edge's own time. Asking for the header by name would log an error if CORS hides it. */
function serverMilliseconds(request) {
    return Number(/^server-timing:.*\bedge;dur=(\d+)/m.exec(request.getAllResponseHeaders())?.[1] ?? 0);
}

export function modifiedAt(file) {
    return new Date(file.lastModified).toISOString();
}

function parse(text) {
    try {
        return JSON.parse(text);
    } catch {
        return null;
    }
}
