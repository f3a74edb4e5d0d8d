// Speaks with the files API.

import {takeEarlyAnswer} from "./early-answers.js";
import {atEdge, checkEdge} from "./edges.js";
import {queryText} from "./queries.js";

/** Why a request failed, in words for users. */
export class Problem extends Error {
    constructor(status, {detail, type = "", field} = {}, retryAfterSeconds = null) {
        super(detail);
        /** 0 where no answer came. */
        this.status = status;
        /** A word for programs, such as `name-taken`. */
        this.kind = type.split("/").at(-1);
        this.field = field;
        this.retryAfterSeconds = retryAfterSeconds;
    }

    /** Whether the same request may succeed later. */
    get isPassing() {
        return this.status === 0 || [408, 429, 500, 502, 503, 504].includes(this.status);
    }
}

export const noAnswer = "Holdfast doesn’t answer. Try again in a moment";

/** Dispatches `signed-out` when the server no longer knows the session. */
export const sessionEvents = new EventTarget();

let reauthenticate = async () => false;

/** Sets what asks for the password when a request needs it. It returns false if the user cancels. */
export function onReauthenticationRequired(callback) {
    reauthenticate = callback;
}

const answerLimitMilliseconds = 30_000;
/**
 * A machine that vanishes refuses no connection, so the page looks for another edge when an answer takes so long. Most
 * take a hundredth of it. Slow lines need more, so the request itself goes on.
 */
const silenceMilliseconds = 5_000;
/** Reads are repeated after these pauses, for an edge that restarts. */
const readPausesMilliseconds = [300, 1500];

/** The fields of every request. Other sites can't send the first one, so they can't use the cookie. */
export const requestFields = {"X-Requested-With": "holdfast", "Accept": "application/json"};

/**
 * Sends a request and returns the document of the answer, or null where it has none.
 *
 * @param options `waitSeconds`: how long the server may keep the request; `limitMilliseconds`: how long to wait for an
 * answer, instead of trying again
 * @throws {Problem}
 */
export async function send(method, operation, options = {}) {
    const {query = {}, body, fields = {}, signal, waitSeconds = 0, limitMilliseconds = null} = options;
    const isRead = method === "GET";
    const pauses = isRead && waitSeconds === 0 && limitMilliseconds === null ? [...readPausesMilliseconds] : [];
    const path = `/v1/${operation}${queryText(query)}`;
    const limit = limitMilliseconds ?? answerLimitMilliseconds + waitSeconds * 1000;
    const ask = async edge => {
        const silence = setTimeout(() => checkEdge(edge), silenceMilliseconds + waitSeconds * 1000);
        const ends = [AbortSignal.timeout(limit), edge.left, signal].filter(Boolean);
        try {
            return await sendOnce(edge.origin + path, {
                method,
                headers: {...requestFields, ...fields,
                    ...(body && {"Content-Type": "application/json"})},
                body: body && JSON.stringify(body),
                credentials: "include",
                signal: AbortSignal.any(ends),
            }, isRead ? takeEarlyAnswer(path) : undefined);
        } finally {
            clearTimeout(silence);
        }
    };
    let mayReauthenticate = true;
    for (;;) {
        try {
            return await atEdge(ask, {mayRepeat: isRead});
        } catch (error) {
            if (signal?.aborted || !(error instanceof Problem)) throw error;
            if (error.kind === "reauthentication-required" && mayReauthenticate) {
                mayReauthenticate = false;
                if (await reauthenticate()) continue;
            }
            if (!error.isPassing || pauses.length === 0) throw error;
            await pause(pauses.shift());
        }
    }
}

async function sendOnce(url, options, earlyAnswer) {
    let answer;
    let document = null;
    try {
        if (earlyAnswer) ({answer, document} = await earlyAnswer);
        else answer = await fetch(url, options);
        if (!document && answer.status !== 204) document = await answer.json();
    } catch (error) {
        if (error.name === "AbortError") throw error;
        const type = error.name === "TimeoutError" ? "silence" : "";
        if (!answer || answer.ok) throw new Problem(0, {detail: noAnswer, type});
    }
    if (!answer.ok) throw problem(answer.status, document, answer.headers.get("Retry-After"));
    return document;
}

/** The problem that an answer reports, whatever sent it. */
export function problem(status, document, retryAfter = null) {
    const usual = {detail: `Holdfast answered with an error (${status}). Try again later`};
    const found = new Problem(status, document?.detail ? document : usual, Number(retryAfter) || null);
    // A wrong password has the same status, and doesn't end the session.
    if (found.kind === "not-signed-in") sessionEvents.dispatchEvent(new Event("signed-out"));
    return found;
}

/** Reads the bytes at a path such as `contentURL` returns, with `read(answer)`. */
export function readContent(path, read, headers = {}) {
    return atEdge(async ({origin, left}) => {
        const answer = await fetch(origin + path, {headers, credentials: "include", signal: left});
        if (!answer.ok) throw problem(answer.status, null);
        return read(answer);
    }, {mayRepeat: true});
}

/** Where the bytes of a file are, at any edge. */
export function contentURL(path) {
    return "/v1/content/" + path.split("/").map(encodeURIComponent).join("/");
}

/** Where browsers download a file, or a whole folder as a zip archive. */
export function downloadURL(file) {
    return file.kind === "folder" ? `/v1/archive/${file.id}?format=zip` : `${contentURL(file.path)}?download=true`;
}

export function pause(milliseconds) {
    return new Promise(resolve => setTimeout(resolve, milliseconds));
}
