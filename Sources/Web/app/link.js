// What the pages behind links (LinkPage.swift) can do only with a script: times in the visitor's time zone, Markdown,
// PDF, the way to the next file, and the progress of uploads.

import * as format from "./core/format.js";
import {element} from "./core/dom.js";
import {renderMarkdown} from "./files/markdown.js";
import {SendForm} from "./uploads/send-form.js";

function showTimes(place) {
    for (const time of place.querySelectorAll("time")) {
        time.title = format.fullDate(time.dateTime);
        time.textContent = format.date(time.dateTime);
    }
}

/** The icon behind a small picture stays where there is none. */
function hideMissingPictures() {
    const hide = image => image.matches?.(".files img") && image.remove();
    document.addEventListener("error", ({target}) => hide(target), {capture: true});
    // Some may have failed before this script ran. A picture that is still to come isn't complete.
    for (const image of [...document.images]) if (image.complete && image.naturalWidth === 0) hide(image);
}

/** The browser's own viewer shows it. The type of the copy is fixed, so that it can be nothing but a PDF. */
async function showDocument(place) {
    if (!navigator.pdfViewerEnabled) return;
    const answer = await fetch(place.dataset.pdf);
    if (!answer.ok) return;
    const copy = URL.createObjectURL(new Blob([await answer.blob()], {type: "application/pdf"}));
    place.replaceWith(element("iframe", {src: copy, title: document.title}));
}

/** Its pictures and links may name other files of the folder that the link leads to. */
function showMarkdown(place) {
    const [, ...names] = location.pathname.split("/").filter(Boolean).map(decodeURIComponent);
    const linkTo = path => `/s/${path.split("/").map(encodeURIComponent).join("/")}`;
    const pictureAt = path => `${linkTo(path)}?show`;
    place.replaceWith(renderMarkdown(place.textContent, names.join("/"), {linkTo, pictureAt}));
}

async function readPage(path) {
    const answer = await fetch(path, {headers: {Accept: "text/html"}});
    return new DOMParser().parseFromString(await answer.text(), "text/html");
}

/** Links and arrow keys lead to the other files of the folder. */
async function offerNeighbours(preview) {
    const words = location.pathname.split("/").filter(Boolean);
    const isInFolder = words.length > 2;
    if (!isInFolder) return;
    const folder = await readPage(`/${words.slice(0, -1).join("/")}`);
    const paths = [...folder.querySelectorAll(".listing li:not(:has(.icon-folder)) > a")]
        .map(link => link.getAttribute("href"));
    const at = paths.map(decodeURIComponent).indexOf(decodeURIComponent(location.pathname));
    if (at < 0 || paths.length < 2) return;
    const step = (text, href) => href ? element("a", {class: "button", href}, text) : element("span");
    const steps = {ArrowLeft: step("Previous", paths[at - 1]), ArrowRight: step("Next", paths[at + 1])};
    preview.after(element("nav", {class: "neighbours", "aria-label": "Other files"}, ...Object.values(steps)));
    addEventListener("keydown", event => {
        const isPlain = !(event.altKey || event.ctrlKey || event.metaKey || event.shiftKey);
        if (isPlain && !event.target.closest("video, audio")) steps[event.key]?.click();
    });
}

/** Shows the files that have just arrived. */
async function refreshFolder() {
    if (!document.querySelector(".listing")) return;
    const page = await readPage(location.pathname);
    showTimes(page);
    for (const part of [".title", ".listing"]) {
        const latest = page.querySelector(part);
        if (latest) document.querySelector(part).replaceWith(latest);
    }
}

showTimes(document);
hideMissingPictures();
for (const text of document.querySelectorAll("[data-markdown]")) showMarkdown(text);
for (const place of document.querySelectorAll("[data-pdf]")) showDocument(place);
for (const preview of document.querySelectorAll(".preview")) offerNeighbours(preview);
for (const form of document.querySelectorAll(".send")) new SendForm(form, refreshFolder);
