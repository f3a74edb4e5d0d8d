// Sends bytes. Only XMLHttpRequest reports how much has been sent.

import {contentURL, noAnswer, problem, Problem, requestFields} from "../core/api.js";
import {atEdge} from "../core/edges.js";
import {queryText} from "../core/queries.js";

/**
 * Without progress for this long, the connection counts as lost. On a slow line the system takes the last part at once and
 * sends it in silence. That takes no longer than the parts before, and each attempt gets more time.
 */
const silenceLimitMilliseconds = {least: 10_000, most: 60_000};

/**
 * Sends a whole file.
 *
 * @param path where the file goes, as in the API
 * @param options `isNew`: refuse to replace a file; `attempts`: which one this is; `signal`; `onProgress(bytes)`
 * @returns the file as the API describes it
 * @throws {Problem}
 */
export function sendFile(file, path, {isNew, attempts, signal, onProgress}) {
    const query = queryText({parents: true, modified_at: modifiedAt(file)});
    const fields = isNew ? {"If-None-Match": "*"} : {};
    const options = {fields, usesSession: true, attempts, signal, onProgress};
    return atEdge(edge => sendBytes(file, edge, contentURL(path) + query, options), {mayRepeat: true});
}

/**
 * Puts a file, or a piece of one, at an edge, and returns the answer's document.
 *
 * @param options `usesSession`: not for signed addresses, which hold at edges that don't know the session
 */
export function sendBytes(bytes, edge, path, {fields = {}, usesSession = false, attempts, signal, onProgress}) {
    return new Promise((resolve, reject) => {
        const request = new XMLHttpRequest();
        request.open("PUT", edge.origin + path);
        request.withCredentials = usesSession;
        for (const [name, value] of Object.entries({...requestFields, ...fields})) {
            request.setRequestHeader(name, value);
        }
        let timer;
        const abort = () => request.abort();
        const start = performance.now();
        const {least, most} = silenceLimitMilliseconds;
        const heard = () => {
            clearTimeout(timer);
            const limit = Math.max(performance.now() - start, least * 2 ** (attempts - 1));
            timer = setTimeout(abort, Math.min(limit, most));
        };
        request.upload.onprogress = event => {
            heard();
            onProgress(event.loaded);
        };
        request.onloadend = () => {
            clearTimeout(timer);
            for (const ending of endings) ending.removeEventListener("abort", abort);
            const {status} = request;
            const document = parse(request.responseText);
            if (signal.aborted) reject(signal.reason);
            else if (status === 0) reject(new Problem(0, {detail: noAnswer}));
            else if (status < 300) resolve(document);
            else reject(problem(status, document, request.getResponseHeader("Retry-After")));
        };
        const endings = [signal, edge.left];
        for (const ending of endings) ending.addEventListener("abort", abort);
        heard();
        request.send(bytes);
        if (signal.aborted || edge.left.aborted) abort();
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
