// The HTTP client of the files API.

import {noteCacheNode} from "./cache-node.js";
import {withFailover, checkEdge} from "./edges.js";
import {takePrefetched} from "./prefetch.js";
import {queryString} from "./queries.js";

/** A failed request (RFC 9457). Its message is meant for users. */
export class Problem extends Error {
    /** @param {number} status @param {Partial<API.Problem>} problem @param {number | null} retryAfterSeconds */
    constructor(status, {detail, type = "", field} = {}, retryAfterSeconds = null) {
        super(detail);
        /** The HTTP status, or 0 if there was no response. */
        this.status = status;
        /** A machine-readable code, such as `name-taken`. */
        this.kind = type.split("/").at(-1);
        this.field = field;
        this.retryAfterSeconds = retryAfterSeconds;
    }

    /** Whether the user is over their share of the server, so that nothing was applied. */
    get isBusy() {
        return this.status === 429 && this.kind !== "too-many-attempts";
    }

    /** Whether a retry may succeed. */
    get isTransient() {
        return this.status === 0 || [408, 429, 500, 502, 503, 504].includes(this.status);
    }
}

export const networkErrorMessage = "Couldn’t reach the server. Try again in a moment";

/** Dispatches `signed-out` when the session is no longer valid, and `two-factor-required` when it is limited. */
export const sessionEvents = new EventTarget();

/** Prompts for the password. Returns false if the user cancels. */
export let reauthenticate = async () => false;

/** Sets the callback that prompts for the password when a request needs it. It returns false if the user cancels. */
export function onReauthenticationRequired(callback) {
    // Concurrent requests share one prompt.
    let prompt = null;
    reauthenticate = () => prompt ??= callback().finally(() => { prompt = null; });
}

const responseTimeoutMilliseconds = 30_000;
/**
 * A host that disappears doesn't refuse connections, so a request that takes this long triggers a health check of the
 * edge. The request itself continues, because the network may just be slow.
 */
const healthCheckAfterMilliseconds = 5_000;
/** The delays between retries of a read, to ride out an edge's restart. */
const readRetryDelaysMilliseconds = [300, 1500];

/** The retries of a request that the server is too busy for. They take about five minutes. */
export const maxBusyRetries = 25;
const maxBackoffSeconds = 10;
const maxRetryAfterSeconds = 60;
/** Overload halves the load at most once per `intervalMilliseconds`, and it doubles again after some `successes`. */
const scaling = {maxHalvings: 6, intervalMilliseconds: 1_000, successes: 8};
let halvings = 0;
let lastHalved = -Infinity;

/** Scales a page size, a batch size or a concurrency to what the server has lately kept up with. */
export function scaled(count) {
    return Math.ceil(count / 2 ** Math.ceil(halvings));
}

function reduceLoad() {
    if (performance.now() - lastHalved < scaling.intervalMilliseconds) return;
    lastHalved = performance.now();
    halvings = Math.min(Math.ceil(halvings) + 1, scaling.maxHalvings);
}

export function noteSuccess() {
    halvings = Math.max(halvings - 1 / scaling.successes, 0);
}

/**
 * Waits for the error's `Retry-After` or an exponential backoff, whichever is longer, plus jitter.
 *
 * @param {{retryAfterSeconds?: number | null}} options
 */
export function backOff({retryAfterSeconds}, retries) {
    const seconds = Math.max(Math.min(retryAfterSeconds ?? 0, maxRetryAfterSeconds),
        Math.min(2 ** retries, maxBackoffSeconds));
    return sleep(seconds * (1_000 + 500 * Math.random()));
}

/**
 * Repeats `attempt` while the server is busy.
 *
 * @template T
 * @param {() => Promise<T>} attempt
 * @param {RequestOptions} options
 * @returns {Promise<T>}
 */
export async function whileBusy(attempt, {signal, onBusy} = {}) {
    for (let retries = 0; ; retries += 1) {
        try {
            return await attempt();
        } catch (error) {
            if (!error.isBusy || retries === maxBusyRetries) throw error;
            onBusy?.();
            await backOff(error, retries);
            signal?.throwIfAborted();
        }
    }
}

/** CSRF protection: other sites can't send `X-Requested-With`, which the server requires along with the cookie. */
export const defaultHeaders = {"X-Requested-With": "holdfast", "Accept": "application/json"};

/**
 * Sends a request and returns the response's JSON, or null if it has no body.
 *
 * @template {Method} M
 * @template {string} Path
 * @param {M} method
 * @param {KnownPath<M, Path>} operation
 * @param {RequestOptions & {query?: Query<Path, M>, body?: Payload<Path, M>}} options
 * @returns {Promise<Reply<Path, M>>}
 * @throws {Problem}
 */
export async function send(method, operation, options = {}) {
    const {query = {}, body, headers = {}, signal, waitSeconds = 0, timeoutMilliseconds = null} =
        /** @type {RequestOptions & {query?: {limit?: number}, body?: object}} */ (options);
    const isRead = method === "GET";
    const delays = isRead && waitSeconds === 0 && timeoutMilliseconds === null ? [...readRetryDelaysMilliseconds] : [];
    const timeout = timeoutMilliseconds ?? responseTimeoutMilliseconds + waitSeconds * 1000;
    const attempt = async edge => {
        const page = options.isPaged && {limit: scaled(query.limit)};
        const path = `/v1/${operation}${queryString({...query, ...page})}`;
        const healthCheck = setTimeout(() => checkEdge(edge), healthCheckAfterMilliseconds + waitSeconds * 1000);
        const signals = [AbortSignal.timeout(timeout), edge.abandoned, signal].filter(Boolean);
        try {
            return await sendOnce(edge.origin + path, {
                method,
                headers: {...defaultHeaders, ...headers,
                    ...(body && {"Content-Type": "application/json"})},
                body: body && JSON.stringify(body),
                credentials: "include",
                signal: AbortSignal.any(signals),
            }, isRead ? takePrefetched(path) : undefined);
        } finally {
            clearTimeout(healthCheck);
        }
    };
    let mayReauthenticate = options.mayPrompt ?? true;
    for (;;) {
        try {
            return await whileBusy(() => withFailover(attempt, {isIdempotent: isRead}), options);
        } catch (error) {
            if (signal?.aborted || !(error instanceof Problem)) throw error;
            if (error.kind === "reauthentication-required" && mayReauthenticate) {
                mayReauthenticate = false;
                if (await reauthenticate()) continue;
            }
            if (options.isPaged && (error.kind === "no-response" || error.status >= 500)) reduceLoad();
            if (!error.isTransient || error.isBusy || delays.length === 0) throw error;
            await sleep(delays.shift());
        }
    }
}

async function sendOnce(url, options, prefetched) {
    let response;
    let json = null;
    try {
        if (prefetched) ({response, json} = await prefetched);
        else response = await fetch(url, options);
        if (!json && response.status !== 204) json = await response.json();
    } catch (error) {
        if (error.name === "AbortError") throw error;
        const type = error.name === "TimeoutError" ? "no-response" : "";
        if (!response || response.ok) throw new Problem(0, {detail: networkErrorMessage, type});
    }
    if (!response.ok) throw problem(response.status, json, response.headers.get("Retry-After"));
    noteCacheNode(response);
    noteSuccess();
    return json;
}

/**
 * Creates a `Problem` from an error response, which may come from a proxy.
 *
 * @param {Partial<API.Problem> | null} json
 * @param {string | null} retryAfter
 */
export function problem(status, json, retryAfter = null) {
    const cause = status === 429 ? "The server is busy"
        : [502, 503, 504].includes(status) ? "The server is unavailable" : "Something went wrong";
    const fallback = {detail: `${cause} (error ${status}). Try again later`};
    const found = new Problem(status, json?.detail ? json : fallback, Number(retryAfter) || null);
    if (found.isBusy) reduceLoad();
    // An incorrect password is also a 401, but leaves the session valid.
    if (found.kind === "not-signed-in") sessionEvents.dispatchEvent(new Event("signed-out"));
    if (found.kind === "two-factor-required") sessionEvents.dispatchEvent(new Event(found.kind));
    return found;
}

/**
 * Fetches a path from `contentURL`, and returns the result of `read(response)`.
 *
 * @template T
 * @param path
 * @param {(response: Response) => Promise<T>} read
 * @param {RequestInit} options
 * @returns {Promise<T>}
 */
export function readContent(path, read, {signal, ...options} = {}) {
    return whileBusy(() => withFailover(async ({origin, abandoned}) => {
        const response = await fetch(origin + path,
            {...options, credentials: "include", signal: AbortSignal.any([abandoned, signal].filter(Boolean))});
        if (response.ok) return read(response);
        throw problem(response.status, await response.json().catch(() => null), response.headers.get("Retry-After"));
    }, {isIdempotent: true}), {signal});
}

/**
 * The URL of a file's content, without an origin.
 *
 * @param {string} path
 */
export function contentURL(path) {
    return "/v1/content/" + path.split("/").map(encodeURIComponent).join("/");
}

/**
 * The URL that downloads a file, or a folder as a zip archive. `isOlder` selects the file's `version_id`.
 *
 * @param {Item} file
 */
export function downloadURL(file) {
    if (file.kind === "folder") return `/v1/archive/${file.id}?format=zip`;
    return contentURL(file.path) + queryString({download: true, version_id: file.isOlder ? file.version_id : null});
}

export function sleep(milliseconds) {
    return new Promise(resolve => setTimeout(resolve, milliseconds));
}
