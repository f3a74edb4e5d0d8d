// Failover between edges. The web app uses the edge that served it until that one stops responding, and then switches
// to another without reloading.
//
// Browsers send cookies to all ports of a host, so the session works on all edges of this host. Edges on other hosts
// accept only parts, whose URLs are signed.

import {mayBeSignedIn} from "../core/storage.js";

const responseTimeoutMilliseconds = 3_000;
/** Bounds the retries of a request that fails on every edge. */
const maxFailovers = 3;

/** Dispatches `suspect` when a request to the edge has failed, so other connections may be dead too. */
export const edgeEvents = new EventTarget();

/** The origins of the known edges. */
let sameHost = [location.origin];
let otherHosts = [];
/** An edge is `{origin, abandoned, abandon}`. The signal `abandoned` aborts its requests on failover. */
let current = createEdge(location.origin);
/** An edge on another host that takes parts while no edge on this host responds. */
let fallback = null;
let checking = null;

/** Tells idle tabs about a failover. */
const channel = new BroadcastChannel("holdfast-edge");
channel.onmessage = ({data: {from, to}}) => { if (from === current.origin) switchTo(to); };

function createEdge(origin) {
    const controller = new AbortController();
    const abandon = () => controller.abort(new DOMException("", "TimeoutError"));
    return {origin, abandoned: controller.signal, abandon};
}

/** Fetches the list of edges. Call it early, while the edge that served the app is up. */
export async function discoverEdges() {
    const response = await fetch("edges.json");
    if (!response.ok) return;
    const others = await response.json();
    const isSameHost = origin => new URL(origin).hostname === location.hostname;
    sameHost = [location.origin, ...others.filter(isSameHost)];
    otherHosts = others.filter(origin => !isSameHost(origin));
}

export function currentEdge() {
    return current;
}

/** Returns the absolute URL of a path on the current edge. */
export function edgeURL(path) {
    return current.origin + path;
}

export function edgeForParts() {
    return fallback ?? current;
}

/** The web app's URL on another host while no edge on this host responds, or null. */
export function fallbackURL() {
    return fallback && appURLAt(fallback.origin);
}

/** Reloads the web app from the current edge. */
export function reloadPage() {
    if (current.origin === location.origin) location.reload();
    else location.assign(appURLAt(current.origin));
}

function appURLAt(origin) {
    return `${origin}/ui/${location.hash}`;
}

/**
 * Runs a request on the current edge. If there is no response, fails over before retrying or throwing.
 *
 * @template T
 * @param {(edge: {origin: string, abandoned: AbortSignal}) => Promise<T>} run receives the edge; its errors have a
 * positive `status` if the edge responded
 * @param isIdempotent whether the request may be retried on the next edge
 * @returns {Promise<T>}
 */
export async function withFailover(run, {isIdempotent}) {
    for (let failovers = 0; ; failovers += 1) {
        await checking;
        const edge = current;
        try {
            return await run(edge);
        } catch (error) {
            if (error.status > 0 || error.name === "AbortError") throw error;
            if (!await checkEdge(edge) || !isIdempotent || failovers === maxFailovers) throw error;
        }
    }
}

/** Checks an edge's health and fails over if it is down. Returns whether the edge has been abandoned. */
export async function checkEdge(edge) {
    if (edge === current || edge === fallback) {
        checking ??= findHealthyEdge().finally(() => { checking = null; });
        await checking;
    }
    return edge !== current && edge !== fallback;
}

async function findHealthyEdge() {
    edgeEvents.dispatchEvent(new Event("suspect"));
    const others = sameHost.filter(origin => origin !== current.origin);
    const origin = await acceptsSession(current.origin) ? current.origin : await firstOf(others, acceptsSession);
    if (origin === null) {
        const found = await firstOf(otherHosts, isReachable);
        if (found !== fallback?.origin) fallback = found && createEdge(found);
        return;
    }
    fallback = null;
    if (origin === current.origin) return;
    channel.postMessage({from: current.origin, to: origin});
    switchTo(origin);
}

function switchTo(origin) {
    const last = current;
    current = createEdge(origin);
    last.abandon();
}

function firstOf(origins, predicate) {
    const found = origins.map(async origin => await predicate(origin) ? origin : Promise.reject(new Error(origin)));
    return Promise.any(found).catch(() => null);
}

/** Fails for edges whose CORS policy doesn't allow this origin. */
async function acceptsSession(origin) {
    // A slow sign-in also causes a check, and `me` would then fail with 401.
    const response = await probe(`${origin}/v1/${mayBeSignedIn() ? "me" : "sso"}`, {credentials: "include"});
    return response !== null && response.status < 500;
}

/** Responses from other hosts are opaque, but prove that the edge is up. */
async function isReachable(origin) {
    return await probe(`${origin}/ui/favicon.svg`, {mode: "no-cors", credentials: "omit"}) !== null;
}

function probe(url, options) {
    const signal = AbortSignal.timeout(responseTimeoutMilliseconds);
    return fetch(url, {...options, cache: "no-store", signal}).catch(() => null);
}

/** Downloads a path from the current edge. */
export function save(path, name) {
    const isOwn = current.origin === location.origin;
    const target = document.createElement(isOwn ? "a" : "iframe");
    if (isOwn) {
        Object.assign(target, {href: path, download: name}).click();
        return;
    }
    // A cross-origin link would navigate away from the app if the response is an error.
    Object.assign(target, {src: edgeURL(path), hidden: true});
    document.body.append(target);
}

/** After a failover, sends clicks on download links to the current edge. */
addEventListener("click", event => {
    const link = /** @type {HTMLAnchorElement | null} */ (
        event.target instanceof Element ? event.target.closest("a[download]") : null);
    if (!link?.href || event.defaultPrevented || current.origin === location.origin) return;
    const {pathname, search} = new URL(link.href);
    if (!pathname.startsWith("/v1/")) return;
    event.preventDefault();
    save(pathname + search, link.download);
});
