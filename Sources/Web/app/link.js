// Enhances share link pages (ShareLinkPage.swift): the web app's list and viewer for folders, local times, Markdown
// and PDF previews, the cache node, and upload progress.

import * as format from "./core/format.js";
import {renderMarkdown} from "./files/markdown.js";
import {createPDF, noPreview} from "./files/pdf.js";
import {retryAtEdge, useCacheNode} from "./sharing/link-cache.js";
import {LinkFolder, markdownURLs, pathOf, source} from "./sharing/link-folder.js";
import {FileRequestForm} from "./uploads/file-request-form.js";

function showTimes(node) {
    for (const time of node.querySelectorAll("time")) {
        time.title = format.fullDate(time.dateTime);
        time.textContent = format.date(time.dateTime);
    }
}

/** Retries at the edge what fails at the cache node. Removes thumbnails that fail there, which reveals the icons underneath. */
function handleLoadErrors() {
    const hide = image => image.matches?.("img:is(.thumbnail, .cover)") && image.remove();
    document.addEventListener("error", ({target}) => retryAtEdge(target) || hide(target), {capture: true});
    // Some may have failed before this script ran.
    for (const image of [...document.images]) if (image.complete && image.naturalWidth === 0) hide(image);
}

async function showPDF(node) {
    const file = {url: node.dataset.pdf, size: node.dataset.size, name: document.title};
    node.querySelector("p").textContent = "Loading…";
    node.replaceWith(await createPDF(file, {
        readFile: () => source.read(file), readPage: number => source.readPage(file, number),
        signal: new AbortController().signal,
    }).catch(() => noPreview()));
}

async function showMarkdown(node) {
    node.replaceWith(await renderMarkdown(node.textContent, pathOf(location.pathname), markdownURLs));
}

showTimes(document);
handleLoadErrors();
for (const page of document.querySelectorAll("[data-cache-node]")) useCacheNode(page.dataset.cacheNode, page);
for (const text of document.querySelectorAll("[data-markdown]")) showMarkdown(text);
for (const node of document.querySelectorAll("[data-pdf]")) showPDF(node);
const listing = document.querySelector(".listing");
const folder = listing && new LinkFolder(listing);
for (const form of document.querySelectorAll(".upload-form")) new FileRequestForm(form, () => folder?.reload());
