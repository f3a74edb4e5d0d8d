// Small pictures of files in lists. They come after the list itself, and only for what stays in sight.

import {queryText} from "../core/queries.js";
import {element, icon} from "../core/dom.js";
import {currentEdge} from "../core/edges.js";
import {hasPicture, iconOf} from "./kinds.js";

/** Browsers open six connections to an edge, and others need some of them. */
const mostAtOnce = 2;
/** Whoever scrolls past doesn't wait for pictures. */
const pauseMilliseconds = 120;

/** Places that wait for their picture, with the path of each. */
let waiting = [];
let running = 0;
let timer = null;
/** URLs whose pictures the browser has, or knows not to exist. */
const known = new Map();

/** The icon of a file, which its picture replaces if there is one. */
export function pictureOf(file) {
    if (!hasPicture(file)) return icon(iconOf(file));
    const path = `/v1/files/${file.id}/thumbnail${queryText({version_id: file.version_id})}`;
    const url = currentEdge().origin + path;
    if (known.get(url) === true) return makeImage(url);
    const place = element("span", {class: "picture"}, icon(iconOf(file)));
    if (!known.has(url)) wait(place, path);
    return place;
}

function makeImage(url) {
    return element("img", {src: url, alt: "", class: "picture", draggable: "false", decoding: "async"});
}

function wait(place, path) {
    waiting.push({place, path});
    timer ??= setTimeout(start, pauseMilliseconds);
}

function start() {
    timer = null;
    waiting = waiting.filter(({place}) => place.isConnected);
    while (running < mostAtOnce && waiting.length > 0) load(waiting.shift());
}

async function load({place, path}) {
    running += 1;
    const {origin, left} = currentEdge();
    const url = origin + path;
    const image = makeImage(url);
    try {
        await image.decode();
        known.set(url, true);
        place.replaceWith(image);
    } catch {
        known.set(url, false);
        // Perhaps the edge is dead. The next one has the picture, too.
        if (left.aborted) wait(place, path);
        else left.addEventListener("abort", () => wait(place, path));
    }
    running -= 1;
    start();
}
