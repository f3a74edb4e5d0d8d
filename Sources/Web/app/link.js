// Enhances share link pages (ShareLinkPage.swift): the web app's list and viewer for folders, local times, previews,
// the cache node, and upload progress.

import {button} from "./core/dom.js";
import * as format from "./core/format.js";
import {createDocument} from "./files/document.js";
import {createEncodingBar} from "./files/encoding-menu.js";
import {renderMarkdown} from "./files/markdown.js";
import {noPreview, reasonOf, showAllPages} from "./files/pdf.js";
import {createMailView, createTextView} from "./files/text-view.js";
import {requireVideoTrack, unplayableVideo} from "./files/video.js";
import {retryAtEdge, useCacheNode} from "./sharing/link-cache.js";
import {LinkFolder, edit, markdownURLs, pathOf, source} from "./sharing/link-folder.js";
import {FileRequestForm} from "./uploads/file-request-form.js";

function showTimes(node) {
    for (const time of node.querySelectorAll("time")) {
        time.title = format.fullDate(time.dateTime);
        time.textContent = format.date(time.dateTime);
    }
}

/** Retries at the edge what fails at the cache node. */
function handleLoadErrors() {
    document.addEventListener("error", ({target}) => retryAtEdge(target) || replaceBrokenImage(target), {capture: true});
    // Some may have failed before this script ran.
    for (const image of [...document.images]) {
        // An SVG image may have loaded without a width.
        if (image.complete && image.naturalWidth === 0) image.decode().catch(() => replaceBrokenImage(image));
    }
}

/** A thumbnail gives way to the icon underneath, and a preview to the server's reason. */
async function replaceBrokenImage(image) {
    if (image.matches?.("img:is(.thumbnail, .cover)")) image.remove();
    if (!image.matches?.(".preview > img")) return;
    image.replaceWith(await source.checkThumbnail({url: location.pathname})
        .then(() => noPreview(), error => noPreview(reasonOf(error))));
}

async function showPDF(node) {
    const file = {kind: "file", url: node.dataset.pdf, size: node.dataset.size, name: document.title};
    const isOffice = "office" in node.dataset;
    node.querySelector("p").textContent = isOffice ? "Preparing preview…" : "Loading…";
    node.replaceWith(await createDocument(file, source, new AbortController().signal)
        .catch(error => noPreview(reasonOf(error))));
}

/** @param {HTMLElement} node */
async function showMail(node) {
    const file = {kind: "file", url: node.dataset.mail, size: Number(node.dataset.size), name: document.title};
    /** @type {HTMLElement} */ (node.querySelector("p")).textContent = "Loading…";
    node.replaceWith(await source.readPage(file, "text").then(page => createMailView(file, page))
        .catch(error => noPreview(reasonOf(error))));
}

/** @param {HTMLImageElement} image the first page */
async function showPages(image) {
    const file = {url: image.dataset.pages, name: image.alt};
    if (!await image.decode().then(() => true, () => false)) return;
    await showAllPages(image, file, number => source.readPage(file, number), new AbortController().signal);
}

async function showMarkdown(node) {
    node.replaceWith(await renderMarkdown(node.textContent, pathOf(location.pathname), markdownURLs));
}

async function showText(node) {
    const file = {kind: "file", name: node.dataset.name};
    // This also replaces the page's own notice of truncation.
    node.parentNode.replaceChildren(await createTextView(node.textContent, file, {isComplete: !("truncated" in node.dataset)}));
}

function checkVideo(player) {
    // A retry at the edge has cleared the error by now.
    const check = () => player.error?.code >= MediaError.MEDIA_ERR_DECODE && player.replaceWith(noPreview(unplayableVideo));
    player.addEventListener("error", check);
    check();
    requireVideoTrack(player);
}

showTimes(document);
if (document.querySelector("[data-editable] [data-encoding]")) {
    document.querySelector(".title .button")?.after(" ",
        button("Edit", () => edit({url: location.pathname, name: document.title}, () => location.reload()), {icon: "rename"}));
}
handleLoadErrors();
for (const page of document.querySelectorAll("[data-cache-node]")) useCacheNode(page.dataset.cacheNode, page);
for (const text of document.querySelectorAll("[data-markdown]")) showMarkdown(text);
for (const node of document.querySelectorAll("[data-pdf]")) showPDF(node);
for (const node of document.querySelectorAll("[data-mail]")) showMail(node);
for (const image of document.querySelectorAll("img")) if ("pages" in image.dataset) showPages(image);
for (const text of document.querySelectorAll("pre[data-name]:not([data-markdown])")) showText(text);
for (const node of document.querySelectorAll("[data-encoding]")) {
    const {encoding: name, source} =
        /** @type {{encoding: string, source: import("./files/text-encoding.js").Encoding["source"]}} */ (node.dataset);
    node.replaceWith(createEncodingBar({name, source}, chosen => location.replace(`?encoding=${chosen}`)));
}
for (const player of document.querySelectorAll(".preview > video")) checkVideo(player);
const listing = document.querySelector(".listing");
const folder = listing && new LinkFolder(listing);
for (const form of document.querySelectorAll(".upload-form")) new FileRequestForm(form, () => folder?.reload());
