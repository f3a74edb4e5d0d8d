// The timeline of all photos and videos that the user can open. It renders only the rows near the viewport.

import {send} from "../api/client.js";
import {showError} from "../components/toasts.js";
import {element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {linkTo, navigate} from "../core/route.js";
import {FileActions} from "../files/actions.js";
import {DriveViewer} from "../files/drive-viewer.js";
import {viewerOf} from "../files/file-types.js";
import {thumbnailOf} from "../files/thumbnails.js";
import {layOut} from "../photos/timeline.js";

const pageSize = {first: 200, later: 1_000};
/** The next page loads when fewer photos than this remain after the visible ones. */
const photosAhead = 100;
const minTilePixels = 160;
const minColumns = 3;
const overscanPixels = 400;
/** Coalesces bursts of changes into one refresh. */
const refreshDelayMilliseconds = 1_000;

export class PhotosView {
    element;
    #viewer;
    #date = element("input", {type: "date", onchange: () => this.#goToDate()});
    #notice = element("p", {class: "search-status", role: "status", hidden: true});
    #body = element("div", {class: "months"});
    #scroller = element("div", {class: "timeline", onscroll: () => this.#render()}, this.#body);
    #message = element("div", {class: "message"});
    /** The loaded photos, or null before the first page. */
    #files = null;
    #cursor = null;
    #rows = [];
    /** The elements of the rendered rows, by their content. */
    #rendered = new Map();
    /** The ID of the photo in the route. */
    #viewedID = null;
    #isViewerAfterList = false;
    /** Aborts the load in progress, if any. */
    #loading = null;
    #refreshTimer = null;
    #resizes = new ResizeObserver(() => this.#layOut());
    #lifetime = new AbortController();

    constructor({user, feed}) {
        this.#viewer = new DriveViewer({
            user, actions: new FileActions(feed),
            onShow: file => navigate(linkTo("photos", file.id), {replace: true}),
            onClose: () => this.#isViewerAfterList ? history.back() : navigate(linkTo("photos"), {replace: true}),
        });
        this.element = element("div", {class: "view photos"},
            element("header", {class: "top"}, element("h1", {}, "Photos"), element("label", {}, "Go to", this.#date)),
            this.#notice, this.#scroller, this.#message);
        this.#resizes.observe(this.#scroller);
        feed.addEventListener("changes", () => this.#refreshSoon(), {signal: this.#lifetime.signal});
    }

    async open([id = null]) {
        if (!this.#viewer.isOpen) this.#isViewerAfterList = this.#files !== null;
        const last = this.#viewedID;
        this.#viewedID = id;
        if (this.#files === null) return this.#load();
        this.#view();
        if (id === null && last !== null) this.#reveal(last);
        this.#render();
    }

    close() {
        this.#lifetime.abort();
        this.#loading?.abort();
        this.#resizes.disconnect();
        clearTimeout(this.#refreshTimer);
        this.#viewer.hide();
    }

    /** Loads pages, from the start or after `files`, until there are enough for the current position. */
    async #load(files = [], cursor = null) {
        this.#loading?.abort();
        const loading = this.#loading = new AbortController();
        // The end of the chosen day, in the user's time zone.
        const before = this.#date.value ? new Date(`${this.#date.value}T23:59:59.999`).toISOString() : null;
        let page;
        let incompletePage;
        try {
            do {
                const limit = cursor ? pageSize.later : pageSize.first;
                const query = {type: "image,video", order: "taken", before, limit, cursor};
                page = await send("GET", "search", {query, signal: loading.signal});
                files = files.concat(page.files);
                cursor = page.next_cursor;
                if (page.unavailable.length > 0) incompletePage ??= page;
            } while (cursor && files.length < this.#wantedCount);
        } finally {
            if (this.#loading === loading) this.#loading = null;
        }
        this.#files = files;
        this.#cursor = cursor;
        this.#showStatus(incompletePage ?? page);
        this.#layOut();
        this.#view();
    }

    get #wantedCount() {
        const viewed = this.#viewedID ? this.#files?.findIndex(({id}) => id === this.#viewedID) : 0;
        return Math.max(this.#nearRows.at(-1)?.end ?? 0, viewed ?? 0) + photosAhead;
    }

    #refreshSoon() {
        this.#refreshTimer ??= setTimeout(() => {
            this.#refreshTimer = null;
            if (this.#loading) return this.#refreshSoon();
            // The shell reports a lost connection.
            this.#load().catch(error => { if (error.isTransient && !this.#lifetime.signal.aborted) this.#refreshSoon(); });
        }, refreshDelayMilliseconds);
    }

    #goToDate() {
        if (this.#date.value.length > "2026-12-31".length) return;
        this.#scroller.scrollTop = 0;
        this.#load().catch(error => showError(error, "Couldn’t load photos"));
    }

    #showStatus({unavailable, indexing = []}) {
        if (indexing.length > 0) this.#refreshSoon();
        this.#notice.hidden = unavailable.length === 0;
        this.#notice.textContent = `Photos from ${unavailable.join(", ")} `
            + (indexing.length === unavailable.length ? "are still loading." : "aren’t available right now.");
        const text = this.#date.value ? "None were taken on or before this day."
            : "Photos and videos from your files and shared folders appear here.";
        this.#message.replaceChildren(...this.#files.length > 0 || unavailable.length > 0 ? []
            : [icon("image"), element("h2", {}, "No photos"), element("p", {}, text)]);
    }

    #view() {
        const file = this.#files.find(({id}) => id === this.#viewedID);
        if (file) return this.#viewer.show(file, this.#files);
        this.#viewer.hide();
        // The Files view opens any file by its ID, also one that is far down the timeline.
        if (this.#viewedID && !this.#isViewerAfterList) navigate(linkTo("files", this.#viewedID), {replace: true});
    }

    /** Scrolls to the photo at which the user has closed the viewer. */
    #reveal(id) {
        const row = this.#rows.find(({files}) => files?.some(file => file.id === id));
        if (!row) return;
        const {scrollTop, clientHeight} = this.#scroller;
        this.#scroller.scrollTop = Math.min(row.top, Math.max(scrollTop, row.top + row.height - clientHeight));
        this.#render();
        this.#body.querySelector(`[href="${linkTo("photos", id)}"]`)?.focus({preventScroll: true});
    }

    #layOut() {
        const width = this.#body.clientWidth;
        const columns = Math.max(minColumns, Math.floor(width / minTilePixels));
        this.#rows = layOut(this.#files ?? [], {columns, tilePixels: Math.floor(width / columns)});
        const {top = 0, height = 0} = this.#rows.at(-1) ?? {};
        this.#body.style.height = `${top + height}px`;
        this.#render();
    }

    get #nearRows() {
        const {scrollTop, clientHeight} = this.#scroller;
        return this.#rows.filter(({top, height}) =>
            top + height > scrollTop - overscanPixels && top < scrollTop + clientHeight + overscanPixels);
    }

    #render() {
        const old = this.#rendered;
        this.#rendered = new Map(this.#nearRows.map(row => {
            const key = row.month ?? row.files.map(({id, version_id}) => `${id}/${version_id}`).join();
            const node = old.get(key) ?? (row.month ? element("h2", {}, row.month) : element("div", {}, row.files.map(tile)));
            Object.assign(node.style, {top: `${row.top}px`, height: `${row.height}px`});
            return [key, node];
        }));
        for (const [key, node] of old) if (!this.#rendered.has(key)) node.remove();
        // Tab follows the order in the DOM, and moving a row would take its focus.
        let next = this.#body.firstElementChild;
        for (const node of this.#rendered.values()) {
            if (node === next) next = next.nextElementSibling;
            else this.#body.insertBefore(node, next);
        }
        if (this.#cursor && !this.#loading && this.#files.length < this.#wantedCount) {
            this.#load(this.#files, this.#cursor).catch(error => showError(error, "Couldn’t load more photos"));
        }
    }
}

function tile(file) {
    const label = `${file.name}, ${format.fullDate(file.taken_at)}`;
    return element("a", {href: linkTo("photos", file.id), class: "photo", title: label, "aria-label": label},
        thumbnailOf(file, "medium"), viewerOf(file) === "video" && icon("play"));
}
