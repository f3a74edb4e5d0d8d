// The full-screen viewer for images, video, audio, PDF, Markdown and text.

import {readCached, suitsCacheNode} from "../api/cached-content.js";
import {contentURL, readContent} from "../api/client.js";
import {checkEdge, currentEdge, edgeURL} from "../api/edges.js";
import {queryString} from "../api/queries.js";
import {element, icon, iconButton, visible} from "../core/dom.js";
import * as format from "../core/format.js";
import {linkToPath} from "../core/route.js";
import {downloadAttributes} from "./downloads.js";
import {viewerOf} from "./file-types.js";
import {renderMarkdown} from "./markdown.js";
import {decodeText} from "./text-encoding.js";

const maxTextBytes = 1_000_000;
/** Browsers take seconds to lay out much more. */
const maxTextLines = 20_000;
/** The whole PDF is held in memory. */
const maxPDFBytes = 200_000_000;

/** Options: `onShow(file)`, called when the user steps to another file, and `onClose()`. */
export class Viewer {
    #options;
    #dialog;
    #title = element("h2");
    #detail = element("span", {class: "detail"});
    #download;
    #stage = element("div", {class: "stage"});
    #previous;
    #next;
    #file = null;
    #files = [];
    /** The object URL of the current PDF or image. */
    #blobURL = null;
    /** Cancels the current file's download from the cache node. */
    #loading = new AbortController();

    constructor(options) {
        this.#options = options;
        this.#download = element("a", {class: "icon-button", "aria-label": "Download", title: "Download"},
            icon("download"));
        this.#previous = iconButton("chevron-left", "Previous", () => this.#step(-1),
            {class: "icon-button previous"});
        this.#next = iconButton("chevron-right", "Next", () => this.#step(1), {class: "icon-button next"});
        this.#dialog = element("dialog", {
            class: "viewer", "aria-label": "Viewer", onkeydown: event => this.#handleKey(event),
            oncancel: event => {
                event.preventDefault();
                this.#options.onClose();
            },
        },
        element("header", {}, iconButton("close", "Close", () => this.#options.onClose()),
            this.#title, this.#detail, this.#download),
        this.#stage, this.#previous, this.#next);
    }

    get isOpen() {
        return this.#dialog.open;
    }

    /**
     * @param file has `isOlder` if it is a previous version
     * @param files the files that the arrow keys step through
     */
    show(file, files) {
        this.#file = file;
        this.#files = files;
        this.#title.textContent = visible(file.name);
        this.#detail.textContent = format.size(file.size);
        Object.assign(this.#download, downloadAttributes(file));
        const at = this.#index;
        this.#previous.hidden = at <= 0;
        this.#next.hidden = at >= files.length - 1;
        this.#releaseContent();
        this.#stage.replaceChildren(this.#createContent(file));
        if (this.isOpen) return;
        document.body.append(this.#dialog);
        this.#dialog.showModal();
    }

    hide() {
        if (!this.isOpen) return;
        this.#releaseContent();
        this.#stage.replaceChildren();
        this.#dialog.close();
        this.#dialog.remove();
    }

    #releaseContent() {
        this.#loading.abort();
        this.#loading = new AbortController();
        if (this.#blobURL) URL.revokeObjectURL(this.#blobURL);
        this.#blobURL = null;
    }

    get #index() {
        return this.#files.findIndex(({id}) => id === this.#file.id);
    }

    #step(step) {
        const file = this.#files[this.#index + step];
        if (file) this.#options.onShow(file);
    }

    #handleKey(event) {
        const isPlaying = event.target.closest("video, audio") !== null;
        const step = {ArrowLeft: -1, ArrowRight: 1}[event.key];
        if (!step || isPlaying) return;
        event.preventDefault();
        this.#step(step);
    }

    #createContent(file) {
        // The version in the URL bypasses the browser's cache after a change.
        const path = contentURL(file.path)
            + queryString({[file.isOlder ? "version_id" : "version"]: file.version_id});
        const edge = currentEdge();
        const url = edge.origin + path;
        const onerror = async ({target}) => {
            const hasFailedOver = await checkEdge(edge);
            if (!target.isConnected) return;
            const other = hasFailedOver ? this.#createContent(file) : noPreview();
            // Resume playback at the same position.
            if (hasFailedOver && target.currentTime) other.currentTime = target.currentTime;
            this.#stage.replaceChildren(other);
        };
        switch (viewerOf(file)) {
        case "image":
            return this.#createImage(url, file, onerror);
        case "video":
            return element("video", {src: url, controls: true, autoplay: true, playsinline: true, onerror});
        case "audio":
            return element("audio", {src: url, controls: true, autoplay: true, onerror});
        case "pdf":
            return this.#createPDF(path, file);
        case "markdown":
            return this.#createText(path, file, content => renderMarkdown(content, file.path,
                {linkURL: linkToPath, imageURL: path => edgeURL(contentURL(path))}));
        default:
            return this.#createText(path, file);
        }
    }

    #createImage(url, file, onerror) {
        const image = element("img", {alt: file.name, onerror});
        // Browsers recognize all other image formats without a media type.
        if (!suitsCacheNode(file) || file.mime_type.startsWith("image/svg")) return Object.assign(image, {src: url});
        const placeholder = element("div", {class: "message", role: "status"}, "Loading…");
        readCached(file, {signal: this.#loading.signal}).then(blob => {
            if (!placeholder.isConnected) return;
            this.#blobURL = blob && URL.createObjectURL(blob);
            placeholder.replaceWith(Object.assign(image, {src: this.#blobURL ?? url}));
        });
        return placeholder;
    }

    /** Embeds the browser's PDF viewer. The blob's type is fixed, so the content can't be treated as HTML. */
    #createPDF(path, file) {
        if (!navigator.pdfViewerEnabled || Number(file.size) > maxPDFBytes) return noPreview();
        const placeholder = element("div", {class: "message", role: "status"}, "Loading…");
        const {signal} = this.#loading;
        readCached(file, {signal}).then(async cached => {
            if (signal.aborted) return;
            const content = cached ?? await readContent(path, response => response.blob());
            if (!placeholder.isConnected) return;
            this.#blobURL = URL.createObjectURL(new Blob([content], {type: "application/pdf"}));
            placeholder.replaceWith(element("iframe", {src: this.#blobURL, title: file.name}));
        }).catch(() => placeholder.replaceWith(noPreview()));
        return placeholder;
    }

    /** @param render converts the text to an element, unless it is truncated */
    #createText(path, file, render = null) {
        const text = element("pre", {tabindex: 0, "aria-label": file.name});
        const isComplete = Number(file.size) <= maxTextBytes;
        const headers = isComplete ? {} : {Range: `bytes=0-${maxTextBytes - 1}`};
        readContent(path, response => response.arrayBuffer(), headers).then(async bytes => {
            const content = decodeText(bytes);
            if (content === null) return text.replaceWith(noPreview());
            const shown = content.split("\n", maxTextLines).join("\n");
            const isTruncated = !isComplete || shown.length < content.length;
            if (render && !isTruncated) return text.replaceWith(await render(content));
            text.textContent = shown;
            if (isTruncated) text.append(`\n\n… Preview truncated. Download the file to see all of it.`);
        }).catch(() => text.replaceWith(noPreview()));
        return text;
    }
}

function noPreview() {
    return element("div", {class: "message"}, icon("warning"),
        element("h2", {}, "No preview available"), element("p", {}, "Download the file to view it."));
}
