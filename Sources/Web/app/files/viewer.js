// The full-screen viewer for images, video, audio, documents and text. The pages of shared links use it too, so it
// reaches files only through a source.

import {onSwipe} from "../components/swipe.js";
import {Zoom} from "../components/zoom.js";
import {element, icon, iconButton, visible} from "../core/dom.js";
import * as format from "../core/format.js";
import {createDocument} from "./document.js";
import {createEncodingBar, showEncodingBar} from "./encoding-menu.js";
import {browserShowsImage, hasThumbnail, mayHaveMorePages, viewerOf} from "./file-types.js";
import {renderMarkdown} from "./markdown.js";
import {noPreview, objectURL, reasonOf, showAllPages} from "./pdf.js";
import {isBlocked} from "./scan.js";
import {decodeText, maxTextBytes} from "./text-encoding.js";
import {createMailView, createTextView, maxTextLines} from "./text-view.js";
import {requireVideoTrack, unplayableVideo} from "./video.js";

/** A smaller image arrives as quickly as its thumbnail would. */
const minBytesForThumbnail = 256 << 10;
/** The original, for zooming and animation, or all pages replace the thumbnail, unless the user has moved on by then. */
const originalDelayMilliseconds = 1_000;

/**
 * Options:
 * - `source`: `contentURL(file)`, `thumbnailURL(file)`, `downloadAttributes(file)`, and `markdownURLs` for
 *   `renderMarkdown`. `read(file, {signal, headers})` returns a blob. Optionally `readCached(file,
 *   {signal})`, which may return a blob from elsewhere; and `failOver(url)`, which returns whether to try again.
 *   `readPage(file, number, {signal})` and `locatePDF(file, name, {signal})` are for
 *   `createPDF`, and `readWorkbook(file, {signal})` is for `createWorkbook`. `checkThumbnail(file, {signal})`
 *   throws the server's reason if there is none. `readEncoding(file, {name, signal})` returns a text's encoding, and the
 *   optional `chooseEncoding(file, name)` remembers a correction.
 * - `actions(file, {isEditable})`, optional: buttons for the header.
 * - `caption(file)`, optional: a node to show instead of the size.
 * - `onShow(file)`, called when the user steps to another file, and `onClose()`.
 */
export class Viewer {
    #options;
    #source;
    #dialog;
    #title = element("h2", {"aria-live": "polite"});
    #detail = element("span", {class: "detail"});
    #actions = element("div", {class: "actions"});
    #stage = element("div", {class: "stage"});
    #footer = element("div");
    #zoom = new Zoom(this.#stage);
    #previous = iconButton("chevron-left", "Previous", () => this.#step(-1), {class: "icon-button previous"});
    #next = iconButton("chevron-right", "Next", () => this.#step(1), {class: "icon-button next"});
    /** @type {Item | null} */
    #file = null;
    #files = [];
    /** Aborted when the current file is no longer shown. */
    #loading = new AbortController();

    constructor(options) {
        this.#options = options;
        this.#source = options.source;
        this.#dialog = element("dialog", {
            class: "viewer", "aria-label": "Viewer", onkeydown: event => this.#handleKey(event),
            oncancel: event => {
                event.preventDefault();
                options.onClose();
            },
        },
        element("header", {}, iconButton("close", "Close", () => options.onClose()),
            this.#title, this.#detail, this.#actions),
        this.#stage, this.#zoom.controls, this.#footer, this.#previous, this.#next);
        onSwipe(this.#stage, step => this.#step(step));
    }

    get isOpen() {
        return this.#dialog.open;
    }

    /**
     * @param {Item} file
     * @param {Item[]} files the files that arrow keys and swipes step through
     */
    show(file, files = this.#files, {reloads = false} = {}) {
        const isShown = !reloads && this.isOpen && file.id === this.#file?.id && file.version_id === this.#file.version_id;
        this.#file = file;
        this.#files = files;
        this.#title.textContent = visible(file.name);
        if (!isShown || !this.#detail.contains(document.activeElement)) {
            this.#detail.replaceChildren(this.#options.caption?.(file) ?? format.size(file.size));
        }
        this.#previous.hidden = !this.#neighbor(-1);
        this.#next.hidden = !this.#neighbor(1);
        if (!this.isOpen) {
            document.body.append(this.#dialog);
            this.#dialog.showModal();
        }
        if (!isShown) this.#load(file);
        // The control that had the focus may be gone, and keys must still reach the dialog.
        if ([document.body, this.#previous.hidden && this.#previous, this.#next.hidden && this.#next,
            ...isShown ? [] : this.#zoom.controls.children].some(node => node === document.activeElement)) {
            this.#dialog.querySelector("button")?.focus();
        }
    }

    hide() {
        this.#loading.abort();
        this.#stage.replaceChildren();
        this.#dialog.close();
        this.#dialog.remove();
    }

    /**
     * Moves on from a file that was deleted.
     *
     * @param {Item} file
     */
    leave(file) {
        if (!this.isOpen || file.id !== this.#file?.id) return;
        const other = this.#neighbor(1) ?? this.#neighbor(-1);
        if (other) this.#options.onShow(other);
        else this.#options.onClose();
    }

    #neighbor(step) {
        const index = this.#files.findIndex(({id}) => id === this.#file?.id);
        return index < 0 ? undefined : this.#files[index + step];
    }

    #step(step) {
        const file = this.#neighbor(step);
        if (file) this.#options.onShow(file);
    }

    #handleKey(event) {
        if (event.altKey || event.ctrlKey || event.metaKey) return;
        if (this.#zoom.handleKey(event)) return event.preventDefault();
        const step = {ArrowLeft: -1, ArrowRight: 1}[event.key];
        if (!step || event.shiftKey || event.target.closest("video, audio, select, .text-view:has(table), .sheet-bar")) return;
        event.preventDefault();
        this.#step(step);
    }

    /** @param {Item} file */
    #showActions(file, {isEditable}) {
        const focused = this.#actions.contains(document.activeElement) && document.activeElement?.getAttribute("title");
        const download = element("a", {
            class: "icon-button", "aria-label": "Download", title: "Download", ...this.#source.downloadAttributes(file),
        }, icon("download"));
        const others = this.#options.actions?.(file, {isEditable}) ?? [];
        download.hidden = isBlocked(file);
        this.#actions.replaceChildren(...others, download);
        if (focused) ([...this.#actions.querySelectorAll(":scope > *")].find(({title}) => title === focused) ?? download).focus();
    }

    /** @param {Item} file */
    async #load(file) {
        this.#loading.abort();
        const {signal} = this.#loading = new AbortController();
        const put = node => { if (!signal.aborted) this.#stage.replaceChildren(node); };
        this.#showActions(file, {isEditable: false});
        const kind = viewerOf(file);
        const download = this.#source.downloadAttributes(file);
        put(element("div", {class: "message waiting", role: "status"}, kind === "office" ? "Preparing preview…" : "Loading…"));
        this.#zoom.reset();
        this.#footer.replaceChildren();
        this.#dialog.dataset.kind = kind === "mail" ? "text" : kind ?? "none";
        try {
            if (kind === "pdf" || kind === "office") return put(await createDocument(file, this.#source, signal));
            if (kind === "mail") return put(await createMailView(file, await this.#source.readPage(file, "text", {signal})));
            if (kind === "image" && await this.#showImage(file, put, signal)) return;
            const failure = kind === "video" || kind === "audio" ? await this.#play(kind, file, put, signal) : undefined;
            // An extension proves nothing: `.mts` is MPEG video or TypeScript.
            const text = signal.aborted ? null : await this.#createText(file, signal);
            if (!text && kind === "image" && hasThumbnail(file)) await this.#source.checkThumbnail(file, {signal});
            put(text ?? noPreview(failure, download));
        } catch (error) {
            // What the server refuses to show, such as a quarantined file, can't be downloaded either.
            put(error.status === 403 ? element("div", {class: "message"}, icon("block"), element("h2", {}, error.message))
                : noPreview(reasonOf(error), download));
        }
    }

    /**
     * @param {Item} file
     * @returns whether an image is shown
     */
    async #showImage(file, put, signal) {
        const thumbnail = suitsThumbnail(file) && await this.#decode(file, () => this.#source.thumbnailURL(file), signal);
        if (signal.aborted) return true;
        if (thumbnail) {
            put(thumbnail);
            const next = this.#neighbor(1);
            if (next && suitsThumbnail(next)) new Image().src = this.#source.thumbnailURL(next);
            await new Promise(resolve => setTimeout(resolve, originalDelayMilliseconds));
            if (!signal.aborted && mayHaveMorePages(file)) {
                await showAllPages(thumbnail, file, number => this.#source.readPage(file, number, {signal}), signal);
            }
            if (signal.aborted || !browserShowsImage(file)) return true;
        }
        // Browsers recognize all other image formats without a media type.
        const cached = !file.mime_type?.startsWith("image/svg") && await this.#source.readCached?.(file, {signal});
        if (signal.aborted) return true;
        const original = await this.#decode(file,
            () => cached ? objectURL(cached, signal) : this.#source.contentURL(file), signal);
        if (original) put(original);
        return Boolean(original || thumbnail);
    }

    /**
     * Returns the loaded image, or null.
     *
     * @param {Item} file
     */
    async #decode(file, url, signal) {
        const image = element("img", {alt: file.name, draggable: "false"});
        signal.addEventListener("abort", () => image.removeAttribute("src"));
        do {
            const isLoaded = await new Promise(resolve =>
                Object.assign(image, {onload: () => resolve(true), onerror: () => resolve(false), src: url()}));
            // Decoding first avoids a flash. It fails for huge images, which browsers show nevertheless.
            if (isLoaded) return image.decode().then(() => image, () => image);
        } while (!signal.aborted && await this.#source.failOver?.(image.src) && !signal.aborted);
        return null;
    }

    /**
     * Plays video or audio, and returns the reason if that fails. After a failover it resumes at the same position.
     *
     * @param {Item} file
     */
    async #play(tag, file, put, signal) {
        const player = element(tag, {controls: true, autoplay: true, playsinline: true});
        // Otherwise the download would continue.
        signal.addEventListener("abort", () => {
            player.removeAttribute("src");
            player.load();
        });
        put(player);
        if (tag === "video") requireVideoTrack(player, this.#source.downloadAttributes(file));
        do {
            const {currentTime} = player;
            await new Promise(onerror => Object.assign(player, {onerror, src: this.#source.contentURL(file), currentTime}));
        } while (!signal.aborted && await this.#source.failOver?.(player.src) && !signal.aborted);
        if (player.error?.code === MediaError.MEDIA_ERR_NETWORK) return "The connection was lost";
        return tag === "video" ? unplayableVideo : "This browser can’t play this audio format";
    }

    /**
     * Returns null for a binary file.
     *
     * @param {Item} file
     */
    async #createText(file, signal) {
        const isComplete = Number(file.size) <= maxTextBytes;
        const content = this.#source.read(file, {signal, headers: isComplete ? {} : {Range: `bytes=0-${maxTextBytes - 1}`}})
            .then(async (/** @type {Blob} */ blob) => new Uint8Array(await blob.arrayBuffer()));
        const [bytes, encoding] = await Promise.all([content, this.#source.readEncoding(file, {signal})]);
        if (encoding === null || signal.aborted) return null;
        this.#dialog.dataset.kind = "text";
        if (isComplete) this.#showActions(file, {isEditable: true});
        return this.#renderText(file, bytes, encoding, signal);
    }

    /**
     * @param {Item} file
     * @param {Uint8Array} bytes
     * @param {import("./text-encoding.js").Encoding} encoding
     * @param {AbortSignal} signal
     */
    #renderText(file, bytes, encoding, signal) {
        const choose = async (/** @type {string} */ name) => {
            const chosen = await this.#source.readEncoding(file, {name, signal});
            if (chosen === null) throw Object.assign(new Error("The file isn’t text in that encoding"), {status: 422});
            await this.#source.chooseEncoding?.(file, name);
            const view = !signal.aborted && await this.#renderText(file, bytes, chosen, signal);
            if (view && !signal.aborted) this.#stage.replaceChildren(view);
        };
        showEncodingBar(this.#footer, createEncodingBar(encoding, name => choose(name).catch(error => {
            if (!signal.aborted) this.#stage.replaceChildren(noPreview(reasonOf(error)));
        })));
        const isComplete = Number(file.size) <= maxTextBytes;
        const content = decodeText(bytes, encoding, isComplete);
        if (viewerOf(file) === "markdown" && isComplete && content.split("\n").length <= maxTextLines) {
            return renderMarkdown(content, file.path, this.#source.markdownURLs);
        }
        return createTextView(content, file, {isComplete, signal});
    }
}

/** @param {Item} file */
function suitsThumbnail(file) {
    return viewerOf(file) === "image" && hasThumbnail(file)
        && (Number(file.size) >= minBytesForThumbnail || !browserShowsImage(file));
}
