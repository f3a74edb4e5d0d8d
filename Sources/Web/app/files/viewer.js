// Shows pictures, videos, sound, documents and text, one after the other.

import {contentURL, downloadURL, readContent} from "../core/api.js";
import {element, icon, iconButton, visible} from "../core/dom.js";
import {checkEdge, currentEdge, edgeURL} from "../core/edges.js";
import * as format from "../core/format.js";
import {queryText} from "../core/queries.js";
import {linkToPath} from "../core/route.js";
import {viewerOf} from "./kinds.js";
import {decodeText} from "./text.js";

const textLimitBytes = 1_000_000;
/** Browsers take seconds to lay out many more. */
const textLimitLines = 20_000;
/** The page holds the whole document. */
const documentLimitBytes = 200_000_000;

/** Options: `onShow(file)` after somebody goes to the next file, and `onClose()`. */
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
    /** The address of the document that the browser shows. */
    #copy = null;

    constructor(options) {
        this.#options = options;
        this.#download = element("a", {class: "icon-button", "aria-label": "Download", title: "Download"},
            icon("download"));
        this.#previous = iconButton("chevron-left", "Previous", () => this.#step(-1),
            {class: "icon-button previous"});
        this.#next = iconButton("chevron-right", "Next", () => this.#step(1), {class: "icon-button next"});
        this.#dialog = element("dialog", {
            class: "viewer", "aria-label": "Viewer", onkeydown: event => this.#press(event),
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
     * @param file with `isOlder` if others took the place of its version
     * @param files what the arrow keys go through
     */
    show(file, files) {
        this.#file = file;
        this.#files = files;
        this.#title.textContent = visible(file.name);
        this.#detail.textContent = format.size(file.size);
        this.#download.href = downloadURL(file) + (file.isOlder ? `&version_id=${file.version_id}` : "");
        this.#download.download = file.name;
        const at = this.#index;
        this.#previous.hidden = at <= 0;
        this.#next.hidden = at >= files.length - 1;
        this.#forgetCopy();
        this.#stage.replaceChildren(this.#makeContent(file));
        if (this.isOpen) return;
        document.body.append(this.#dialog);
        this.#dialog.showModal();
    }

    hide() {
        if (!this.isOpen) return;
        this.#forgetCopy();
        this.#stage.replaceChildren();
        this.#dialog.close();
        this.#dialog.remove();
    }

    #forgetCopy() {
        if (this.#copy) URL.revokeObjectURL(this.#copy);
        this.#copy = null;
    }

    get #index() {
        return this.#files.findIndex(({id}) => id === this.#file.id);
    }

    #step(step) {
        const file = this.#files[this.#index + step];
        if (file) this.#options.onShow(file);
    }

    #press(event) {
        const isPlaying = event.target.closest("video, audio") !== null;
        const step = {ArrowLeft: -1, ArrowRight: 1}[event.key];
        if (!step || isPlaying) return;
        event.preventDefault();
        this.#step(step);
    }

    #makeContent(file) {
        // The version in the URL makes the browser ask again after a change.
        const path = contentURL(file.path)
            + queryText({[file.isOlder ? "version_id" : "version"]: file.version_id});
        const edge = currentEdge();
        const url = edge.origin + path;
        const onerror = async ({target}) => {
            const hasMoved = await checkEdge(edge);
            if (!target.isConnected) return;
            const other = hasMoved ? this.#makeContent(file) : makeFailure();
            // Films and music go on where they were.
            if (hasMoved && target.currentTime) other.currentTime = target.currentTime;
            this.#stage.replaceChildren(other);
        };
        switch (viewerOf(file)) {
        case "image":
            return element("img", {src: url, alt: file.name, onerror});
        case "video":
            return element("video", {src: url, controls: true, autoplay: true, playsinline: true, onerror});
        case "audio":
            return element("audio", {src: url, controls: true, autoplay: true, onerror});
        case "pdf":
            return this.#makeDocument(path, file);
        case "markdown":
            return this.#makeText(path, file, content => import("./markdown.js")
                .then(({renderMarkdown}) => renderMarkdown(content, file.path, {
                    linkTo: linkToPath, pictureAt: path => edgeURL(contentURL(path)),
                })));
        default:
            return this.#makeText(path, file);
        }
    }

    /** The browser's own viewer shows it. The type of the copy is fixed, so that it can be nothing but a PDF. */
    #makeDocument(path, file) {
        if (!navigator.pdfViewerEnabled || Number(file.size) > documentLimitBytes) return makeFailure();
        const place = element("div", {class: "message", role: "status"}, "Loading…");
        readContent(path, answer => answer.blob()).then(content => {
            const copy = URL.createObjectURL(new Blob([content], {type: "application/pdf"}));
            if (!place.isConnected) return URL.revokeObjectURL(copy);
            place.replaceWith(element("iframe", {src: copy, title: file.name}));
            this.#copy = copy;
        }).catch(() => place.replaceWith(makeFailure()));
        return place;
    }

    /** @param render makes something else of the text than the text */
    #makeText(path, file, render = null) {
        const text = element("pre", {tabindex: 0, "aria-label": file.name});
        const isWhole = Number(file.size) <= textLimitBytes;
        const headers = isWhole ? {} : {Range: `bytes=0-${textLimitBytes - 1}`};
        readContent(path, answer => answer.arrayBuffer(), headers).then(async bytes => {
            const content = decodeText(bytes);
            if (content === null) return text.replaceWith(makeFailure());
            const shown = content.split("\n", textLimitLines).join("\n");
            const isCut = !isWhole || shown.length < content.length;
            if (render && !isCut) return text.replaceWith(await render(content));
            text.textContent = shown;
            if (isCut) text.append(`\n\n… The file is longer. Download it to read on.`);
        }).catch(() => text.replaceWith(makeFailure()));
        return text;
    }
}

function makeFailure() {
    return element("div", {class: "message"}, icon("warning"),
        element("h2", {}, "This file can’t be shown here"), element("p", {}, "Download it to open it."));
}
