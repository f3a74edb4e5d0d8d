// Enhances the pages of shared links (LinkPage.swift): local times, Markdown and PDF previews, navigation between
// files, the cache node, and upload progress.

import {element} from "./core/dom.js";
import * as format from "./core/format.js";
import {renderMarkdown} from "./files/markdown.js";
import {retryAtEdge, useCacheNode} from "./sharing/link-cache.js";
import {FileRequestForm} from "./uploads/file-request-form.js";

function showTimes(node) {
    for (const time of node.querySelectorAll("time")) {
        time.title = format.fullDate(time.dateTime);
        time.textContent = format.date(time.dateTime);
    }
}

/** Retries at the edge what fails at the cache node. Removes thumbnails that fail there, which reveals the icons underneath. */
function handleLoadErrors() {
    const hide = image => image.matches?.(".files img") && image.remove();
    document.addEventListener("error", ({target}) => retryAtEdge(target) || hide(target), {capture: true});
    // Some may have failed before this script ran.
    for (const image of [...document.images]) if (image.complete && image.naturalWidth === 0) hide(image);
}

/** Embeds the browser's PDF viewer. The blob's type is fixed, so the content can't be treated as HTML. */
async function showPDF(node) {
    if (!navigator.pdfViewerEnabled) return;
    const response = await fetch(node.dataset.pdf);
    if (!response.ok) return;
    const blobURL = URL.createObjectURL(new Blob([await response.blob()], {type: "application/pdf"}));
    node.replaceWith(element("iframe", {src: blobURL, title: document.title}));
}

/** Relative links and images refer to other files in the shared folder. */
async function showMarkdown(node) {
    const [, ...names] = location.pathname.split("/").filter(Boolean).map(decodeURIComponent);
    const linkURL = path => `/s/${path.split("/").map(encodeURIComponent).join("/")}`;
    const imageURL = path => `${linkURL(path)}?show`;
    node.replaceWith(await renderMarkdown(node.textContent, names.join("/"), {linkURL, imageURL}));
}

async function fetchPage(path) {
    const response = await fetch(path, {headers: {Accept: "text/html"}});
    return new DOMParser().parseFromString(await response.text(), "text/html");
}

/** Adds buttons and arrow keys for the previous and next file in the folder. */
async function addPager(preview) {
    const segments = location.pathname.split("/").filter(Boolean);
    const isInFolder = segments.length > 2;
    if (!isInFolder) return;
    const folder = await fetchPage(`/${segments.slice(0, -1).join("/")}`);
    const paths = [...folder.querySelectorAll(".listing li:not(:has(.icon-folder)) > a")]
        .map(link => link.getAttribute("href"));
    const at = paths.map(decodeURIComponent).indexOf(decodeURIComponent(location.pathname));
    if (at < 0 || paths.length < 2) return;
    const step = (text, href) => href ? element("a", {class: "button", href}, text) : element("span");
    const steps = {ArrowLeft: step("Previous", paths[at - 1]), ArrowRight: step("Next", paths[at + 1])};
    preview.after(element("nav", {class: "pager", "aria-label": "Other files"}, ...Object.values(steps)));
    addEventListener("keydown", event => {
        const isPlain = !(event.altKey || event.ctrlKey || event.metaKey || event.shiftKey);
        if (isPlain && !event.target.closest("video, audio")) steps[event.key]?.click();
    });
}

/** Reloads the listing after an upload. */
async function refreshFolder() {
    if (!document.querySelector(".listing")) return;
    const page = await fetchPage(location.pathname);
    showTimes(page);
    for (const part of [".title", ".listing"]) {
        const latest = page.querySelector(part);
        if (latest) document.querySelector(part).replaceWith(latest);
    }
}

showTimes(document);
handleLoadErrors();
for (const page of document.querySelectorAll("[data-cache-node]")) useCacheNode(page.dataset.cacheNode, page);
for (const text of document.querySelectorAll("[data-markdown]")) showMarkdown(text);
for (const node of document.querySelectorAll("[data-pdf]")) showPDF(node);
for (const preview of document.querySelectorAll(".preview")) addPager(preview);
for (const form of document.querySelectorAll(".upload-form")) new FileRequestForm(form, refreshFolder);
