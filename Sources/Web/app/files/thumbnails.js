// Thumbnails in lists. They load after the list, and only for rows that stay visible.

import {currentEdge} from "../api/edges.js";
import {queryString} from "../api/queries.js";
import {element, icon} from "../core/dom.js";
import {hasThumbnail, iconOf} from "./file-types.js";

/** Browsers open six connections per host, and other requests need most of them. */
const maxConcurrentLoads = 2;
/** Skips rows that the user scrolls past. */
const debounceMilliseconds = 120;

/** Queued placeholders with the paths of their thumbnails. */
let waiting = [];
let running = 0;
let timer = null;
/** Whether each URL has loaded or failed before. */
const known = new Map();

/** Returns a file's icon, which its thumbnail replaces once loaded. */
export function thumbnailOf(file) {
    if (!hasThumbnail(file)) return icon(iconOf(file));
    const path = `/v1/files/${file.id}/thumbnail${queryString({version_id: file.version_id})}`;
    const url = currentEdge().origin + path;
    if (known.get(url) === true) return createImage(url);
    const placeholder = element("span", {class: "thumbnail"}, icon(iconOf(file)));
    if (!known.has(url)) wait(placeholder, path);
    return placeholder;
}

function createImage(url) {
    return element("img", {src: url, alt: "", class: "thumbnail", draggable: "false", decoding: "async"});
}

function wait(placeholder, path) {
    waiting.push({placeholder, path});
    timer ??= setTimeout(start, debounceMilliseconds);
}

function start() {
    timer = null;
    waiting = waiting.filter(({placeholder}) => placeholder.isConnected);
    while (running < maxConcurrentLoads && waiting.length > 0) load(waiting.shift());
}

async function load({placeholder, path}) {
    running += 1;
    const {origin, abandoned} = currentEdge();
    const url = origin + path;
    const image = createImage(url);
    try {
        await image.decode();
        known.set(url, true);
        placeholder.replaceWith(image);
    } catch {
        known.set(url, false);
        // The edge may be down. Retry after a failover.
        if (abandoned.aborted) wait(placeholder, path);
        else abandoned.addEventListener("abort", () => wait(placeholder, path));
    }
    running -= 1;
    start();
}
