// Sends file content with XMLHttpRequest, because `fetch` doesn't report upload progress.

import {contentURL, networkErrorMessage, noteSuccess, problem, Problem, defaultHeaders} from "../api/client.js";
import {withFailover} from "../api/edges.js";
import {queryString} from "../api/queries.js";

/**
 * A connection without progress for this long counts as lost. On slow networks the last part drains from the socket
 * buffer without progress events, so the timeout is at least the time elapsed so far, and doubles with each attempt.
 */
const stallTimeoutMilliseconds = {min: 10_000, max: 60_000};

/**
 * Uploads a file in one request.
 *
 * @param path the destination's API path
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
 * Sends a file or chunk to an edge with PUT, and returns the response's JSON.
 *
 * @param options `usesSession`: false for signed URLs, which also work on edges that don't accept the cookie;
 * `onResponse(request)`, to read headers
 */
export function sendBytes(bytes, edge, path, options) {
    const {headers = {}, usesSession = false, attempts, signal, onProgress, onResponse} = options;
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
        request.onloadend = () => {
            clearTimeout(timer);
            for (const source of signals) source.removeEventListener("abort", abort);
            onResponse?.(request);
            const {status} = request;
            const json = parse(request.responseText);
            if (status >= 200 && status < 300) noteSuccess();
            if (signal.aborted) reject(signal.reason);
            else if (status === 0) reject(new Problem(0, {detail: networkErrorMessage}));
            else if (status < 300) resolve(json);
            else reject(problem(status, json, request.getResponseHeader("Retry-After")));
        };
        const signals = [signal, edge.abandoned];
        for (const source of signals) source.addEventListener("abort", abort);
        restartTimer();
        request.send(bytes);
        if (signal.aborted || edge.abandoned.aborted) abort();
    });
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
