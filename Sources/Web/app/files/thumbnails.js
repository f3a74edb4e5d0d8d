// Thumbnails in lists. They load after the list, and only for rows that stay visible.

import {avoidCacheNode, hasCacheNode, stallMilliseconds} from "../api/cache-node.js";
import {signForCacheNode} from "../api/cached-content.js";
import {backOff, noteSuccess, problem, scaled} from "../api/client.js";
import {driveOf} from "../api/drive.js";
import {currentEdge, edgeURL} from "../api/edges.js";
import {queryString} from "../api/queries.js";
import {element, icon} from "../core/dom.js";
import {hasThumbnail, iconOf, prefersIcon, thumbnailClass} from "./file-types.js";

/** With HTTP/1.1, browsers open six connections per host, and other requests to an edge need some of them. */
const maxLoadsFromEdge =
    /** @type {PerformanceResourceTiming[]} */ (performance.getEntriesByType("navigation"))[0]?.nextHopProtocol === "h2" ? 32 : 4;
const maxLoadsFromCacheNode = 32;
/** Skips rows that the user scrolls past. */
const batchIntervalMilliseconds = 120;
const statusTimeoutMilliseconds = 30_000;
const maxRetries = 8;

/** Queued thumbnails: `{placeholder, file, size, signed, retries}`, the last a promise of the URL at the cache node. */
let waiting = [];
let running = 0;
let timer = null;
let lastBatchTime = -Infinity;
/** For each URL at an edge that was tried: the URL from which the image loaded, or null if it failed. */
const known = new Map();
/** The entries of the placeholders whose thumbnails failed. */
const failed = new WeakMap();

/**
 * Returns the path of a thumbnail at an edge. The size is "small", "medium" or "large".
 *
 * @param {Item} file
 */
export function thumbnailPath(file, size) {
    // Browsers keep a thumbnail for a year, so the URL must change when stored ones are replaced.
    return `/v1/files/${file.id}/thumbnail${queryString({version_id: file.version_id, size})}`;
}

/**
 * Returns a file's icon, which its thumbnail replaces once loaded.
 *
 * @param {Item} file
 */
export function thumbnailOf(file, size = "small") {
    if (!hasThumbnail(file) || prefersIcon(file, size)) return icon(iconOf(file));
    const url = edgeURL(thumbnailPath(file, size));
    if (!known.get(url)) {
        const entry = {placeholder: element("span", {class: "thumbnail"}, icon(iconOf(file))), file, size, retries: 0};
        if (!known.has(url)) return wait(entry);
        failed.set(entry.placeholder, entry);
        return entry.placeholder;
    }
    const image = createImage(file, known.get(url), url);
    // The signed URL has expired, or the cache node has failed.
    image.onerror = () => {
        known.delete(url);
        image.replaceWith(thumbnailOf(file, size));
    };
    return image;
}

/** Loads the thumbnails that failed again, since the server may have generated them by now. */
export function retryThumbnails() {
    for (const [url, source] of known) if (!source) known.delete(url);
    for (const placeholder of document.querySelectorAll("span.thumbnail")) {
        if (failed.has(placeholder)) wait(failed.get(placeholder));
    }
}

/**
 * The cache node gets no cookie, even if it has the edge's host name.
 *
 * @param {Item} file
 */
function createImage(file, src, urlAtEdge) {
    const crossorigin = src === urlAtEdge ? null : "anonymous";
    return element("img", {crossorigin, src, alt: "", class: thumbnailClass(file), draggable: "false", decoding: "async"});
}

function wait(entry) {
    failed.delete(entry.placeholder);
    waiting.push(entry);
    timer ??= setTimeout(() => {
        timer = null;
        lastBatchTime = performance.now();
        sign();
        start();
    }, Math.max(0, lastBatchTime + batchIntervalMilliseconds - performance.now()));
    return entry.placeholder;
}

/** Requests the signed URLs of the visible rows, with one request per drive. */
function sign() {
    if (!hasCacheNode()) return;
    const unsigned = waiting.filter(({placeholder, signed}) => placeholder.isConnected && !signed);
    for (const drive of new Set(unsigned.map(({file}) => driveOf(file)))) {
        const entries = unsigned.filter(({file}) => driveOf(file) === drive);
        const batch = signForCacheNode(entries.map(({file: {id, version_id}, size}) => ({id, version_id, thumbnail: size})));
        entries.forEach((entry, index) => { entry.signed = batch.then(urls => urls[index]?.url); });
    }
}

function start() {
    waiting = waiting.filter(({placeholder}) => placeholder.isConnected);
    const limit = scaled(hasCacheNode() ? maxLoadsFromCacheNode : maxLoadsFromEdge);
    // With a cache node, rows that were added since the last batch wait for the next one.
    while (running < limit && waiting.length > 0 && (waiting[0].signed || !hasCacheNode() || timer === null)) {
        load(waiting.shift());
    }
}

async function load(entry) {
    running += 1;
    const {origin, abandoned} = currentEdge();
    const url = origin + thumbnailPath(entry.file, entry.size);
    const signed = await entry.signed;
    const isCached = Boolean(signed) && hasCacheNode();
    let image = isCached ? await decode(createImage(entry.file, signed, url), stallMilliseconds) : null;
    if (!image) {
        image = await decode(createImage(entry.file, url, url));
        // Otherwise the file may just have no thumbnail.
        if (image && isCached) avoidCacheNode();
    }
    const refusal = image ? null : await temporaryRefusal(url, entry.retries);
    if (!refusal) known.set(url, image?.getAttribute("src") ?? null);
    if (image) noteSuccess();
    if (image) entry.placeholder.replaceWith(image);
    else if (refusal && entry.retries < maxRetries) backOff(refusal, entry.retries++).then(() => wait(entry));
    // The edge may be down. Retry after a failover.
    else if (abandoned.aborted) wait(entry);
    else {
        failed.set(entry.placeholder, {...entry, retries: 0, signed: null});
        abandoned.addEventListener("abort", () => wait(entry));
    }
    running -= 1;
    start();
}

/** An image doesn't tell why it failed, so this asks again. Returns null unless a retry may succeed. */
async function temporaryRefusal(url, retries) {
    // Only a temporary refusal leads to retries, and a busy server needs no second request for each.
    if (retries > 0) return {};
    /** @type {RequestInit} */
    const options = {credentials: "include", signal: AbortSignal.timeout(statusTimeoutMilliseconds)};
    const response = await fetch(url, options).catch(() => null);
    if (!response || ![200, 429, 503].includes(response.status)) return null;
    return problem(response.status, null, response.headers.get("Retry-After"));
}

/**
 * Returns the image once it has loaded, or null if it fails or times out.
 *
 * @param {number | null} timeoutMilliseconds
 */
async function decode(image, timeoutMilliseconds = null) {
    const timeout = timeoutMilliseconds && setTimeout(() => image.removeAttribute("src"), timeoutMilliseconds);
    return image.decode().then(() => image, () => null).finally(() => clearTimeout(timeout));
}
