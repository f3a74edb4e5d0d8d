// The photos and videos in the user's chosen folders, by the date they were taken.

import {send, sleep} from "../api/client.js";
import {driveOf, parentOf} from "../api/drive.js";
import {selectionBar} from "../components/selection-bar.js";
import {showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import {locationOf, rootOf, titleOfRoot} from "../core/locations.js";
import {canEdit} from "../core/roles.js";
import {linkTo, linkToFile, navigate} from "../core/route.js";
import {backlogNotice} from "../files/backlog.js";
import {DragAndDrop} from "../files/drag-and-drop.js";
import {DriveViewer} from "../files/drive-viewer.js";
import {favoriteMenuItem} from "../files/favorites.js";
import {PhotoActions, chooseFolders, copyForSharing, downloadPhotos, loadFolders, uploadPhotos} from "../photos/actions.js";
import {timeTitle} from "../photos/dates.js";
import {Library} from "../photos/library.js";
import {PhotoSelection} from "../photos/selection.js";
import {Timeline} from "../photos/timeline.js";
import {openShareDialog} from "../sharing/dialog.js";

/** Coalesces bursts of changes into one refresh. */
const refreshMilliseconds = {min: 100, interval: 1_500};
/** Limits the requests while the user drags the scrubber. */
const loadIntervalMilliseconds = 150;
/** The change feed covers only the user's own drive. */
const pollMilliseconds = 60_000;

export class PhotosView {
    element;
    #user;
    #actions;
    #viewer;
    #lifetime = new AbortController();
    #library = new Library((path, query) => this.#read(path, query));
    #selection = new PhotoSelection((...days) => this.#loadDays(days), () => this.#showSelection());
    #timeline = new Timeline(this.#selection, () => this.#loadWhileNeeded());
    #folders = [];
    #backlog = backlogNotice(() => this.#drives, () => this.#refreshSoon());
    #notice = element("p", {class: "search-status", role: "status", hidden: true});
    #message = element("div", {class: "message"});
    #bar = element("div", {class: "bar"});
    /** @type {Photo | null} The photo in the viewer, if any. */
    #viewed = null;
    #isViewerAfterList = false;
    /** @type {Promise<void> | null} Resolves when the first photos are shown. */
    #opening = null;
    #isLoading = true;
    /** @type {{timer: number | null, isDue: boolean, last: number}} */
    #refresh = {timer: null, isDue: true, last: 0};
    /** @type {number | null} */
    #settleTimer = null;
    #pollTimer = setInterval(() => { if (!document.hidden) this.#changed([]); }, pollMilliseconds);

    /** @param {Context} context */
    constructor({user, feed, uploader}) {
        this.#user = user;
        this.#actions = new PhotoActions(feed);
        this.#viewer = new DriveViewer({
            user, actions: this.#actions, caption,
            /** @param {Photo} file */
            share: file => this.#share([file]).catch(showError),
            /** @param {Photo} file */
            onShow: file => navigate(linkTo("photos", file.id), {replace: true}),
            onClose: () => this.#isViewerAfterList ? history.back() : navigate(linkTo("photos"), {replace: true}),
        });
        this.element = element("div", {class: "view photos", onkeydown: event => this.#handleKey(event)},
            element("header", {class: "top"}, element("h1", {}, "Photos"), this.#backlog.element,
                element("div", {class: "tools"},
                    button("Folders", () => this.#chooseFolders().catch(showError), {icon: "folder", "aria-label": "Choose folders"}),
                    button("Upload", () => uploadPhotos(uploader, () => this.#loadFolders()), {icon: "upload", kind: "primary"}))),
            this.#notice, this.#timeline.element, this.#message, this.#bar);
        // The destination is the same as for the Upload button, so any folder will do here.
        new DragAndDrop({folder: () => ({}), upload: files => uploadPhotos(uploader, () => this.#loadFolders(), files)})
            .acceptFiles(this.element);
        feed.addEventListener("changes", event => this.#changed(/** @type {CustomEvent} */ (event).detail.changes),
            {signal: this.#lifetime.signal});
    }

    async open([id = null]) {
        if (!this.#viewer.isOpen) this.#isViewerAfterList = this.#opening !== null;
        await (this.#opening ??= this.#start());
        const last = this.#viewed;
        this.#viewed = null;
        if (id !== null) this.#view(id);
        if (!this.#viewed) this.#viewer.hide();
        // The Files view opens any file by its ID, also one that is far down the timeline.
        if (id !== null && !this.#viewed) navigate(linkTo("files", id), {replace: true});
        // Scrolling along behind the viewer loads the photos that come next.
        else if (last) this.#timeline.reveal(this.#viewed ?? last);
    }

    close() {
        this.#lifetime.abort();
        clearTimeout(this.#refresh.timer);
        clearInterval(this.#pollTimer);
        this.#backlog.stop();
        this.#timeline.close();
        this.#viewer.hide();
    }

    /** Sharing one folder doesn't reveal the backlog of its drive. */
    get #drives() {
        const folders = this.#folders.filter(folder => folder.included && rootOf(folder.path) === driveOf(folder));
        return [...new Set(folders.map(driveOf))];
    }

    async #start() {
        this.#refresh.isDue = true;
        await Promise.all([this.#load(), this.#loadFolders()]).catch(error => {
            this.#opening = null;
            throw error;
        });
        this.#isLoading = false;
        this.#loadWhileNeeded();
    }

    async #loadFolders() {
        this.#folders = await loadFolders({signal: this.#lifetime.signal});
        this.#followBacklog();
    }

    /** Work may finish after the timeline has loaded but before the backlog is counted, so this looks once more. */
    #followBacklog() {
        this.#backlog.refresh();
        clearTimeout(this.#settleTimer);
        this.#settleTimer = setTimeout(() => this.#refreshSoon(), refreshMilliseconds.interval);
    }

    async #chooseFolders() {
        if (!await chooseFolders()) return;
        this.#selection.clear();
        this.#refreshSoon();
        await this.#loadFolders();
    }

    #changed(changes) {
        this.#selection.remove(changes.filter(({kind}) => kind === "left"));
        this.#followBacklog();
        this.#refreshSoon();
    }

    #refreshSoon() {
        const {min, interval} = refreshMilliseconds;
        this.#refresh.timer ??= setTimeout(() => {
            this.#refresh = {timer: null, isDue: true, last: Date.now()};
            this.#loadWhileNeeded();
        }, Math.max(min, this.#refresh.last + interval - Date.now()));
    }

    async #loadWhileNeeded() {
        if (this.#isLoading) return;
        this.#isLoading = true;
        const {signal} = this.#lifetime;
        try {
            while (!signal.aborted && (this.#refresh.isDue || this.#timeline.wanted.length > 0)) {
                await Promise.all([this.#load(), sleep(loadIntervalMilliseconds)]);
            }
        } catch (error) {
            if (signal.aborted) return;
            // The shell reports a lost connection.
            if (!error.isTransient) showError(error, "Couldn’t load photos");
            await this.#actions.feed.waitForConnection();
            if (error.isTransient) this.#refreshSoon();
        }
        this.#isLoading = false;
    }

    async #load() {
        if (this.#refresh.isDue) {
            this.#refresh.isDue = false;
            this.#showStatus(await this.#library.refresh());
            this.#timeline.show(this.#library.sections);
        }
        const {wanted} = this.#timeline;
        await Promise.all(wanted.map(async section => {
            await section.load();
            this.#selection.update(section.files);
        }));
        this.#lifetime.signal.throwIfAborted();
        this.#actions.reportCopies(wanted.flatMap(({files}) => files));
        this.#timeline.show(this.#library.sections);
        if (this.#viewed) this.#view(this.#viewed.id);
    }

    async #read(path, query) {
        const response = await send("GET", path,
            {query: {...query, utc_offset: -new Date().getTimezoneOffset()}, signal: this.#lifetime.signal});
        if (response.unavailable.length > 0) this.#showStatus(response);
        return response;
    }

    async #loadDays(days) {
        this.element.classList.add("busy");
        const files = await this.#library.ofDays(...days).catch(error => { showError(error, "Couldn’t select photos"); });
        this.element.classList.remove("busy");
        this.#timeline.show(this.#library.sections);
        return files ?? [];
    }

    #showStatus({unavailable, indexing}) {
        if (indexing.length > 0) this.#refreshSoon();
        this.#notice.hidden = unavailable.length === 0;
        this.#notice.textContent = `Photos from ${unavailable.map(titleOfRoot).join(", ")} `
            + (indexing.length === unavailable.length ? "are still loading." : "aren’t available right now.");
        this.#message.replaceChildren(...this.#library.sections.length > 0 || unavailable.length > 0 ? [] : [
            icon("image"), element("h2", {}, "No photos yet"),
            element("p", {}, "Upload photos and videos, or choose folders that others share with you.")]);
    }

    #view(id) {
        const files = this.#library.around(id);
        const file = files.find(each => each.id === id);
        if (file) this.#viewer.show(this.#viewed = file, files);
    }

    #showSelection() {
        const {files} = this.#selection;
        const star = favoriteMenuItem(files);
        this.element.classList.toggle("has-selection", files.length > 0);
        this.#bar.replaceChildren(...selectionBar(files, [
            {text: "Share", icon: "share", run: () => this.#share().catch(error => showError(error, "Couldn’t share photos"))},
            {text: "Download", icon: "download", run: () => downloadPhotos(this.#selection.files, this.#actions)},
            {...star, isMenuOnly: false, run: () => star.run().then(() => this.#showSelection())},
            files.every(canEdit) ? {text: "Delete", icon: "trash", run: () => this.#actions.remove(this.#selection.files)} : null,
        ], {clear: () => this.#selection.clear()}));
        this.#timeline.render();
    }

    /** @param {Photo[]} photos */
    async #share(photos = this.#selection.files) {
        const folder = await copyForSharing(photos, this.#actions);
        if (!folder) return;
        this.#selection.clear();
        await openShareDialog(folder, this.#user);
    }

    #handleKey({key, repeat}) {
        const {files} = this.#selection;
        if (key === "Escape") this.#selection.clear();
        if (key === "Delete" && !repeat && files.length > 0 && files.every(canEdit)) this.#actions.remove(files);
    }
}

/** @param {Photo} file */
function caption(file) {
    return element("span", {class: "photo-caption"}, element("span", {}, timeTitle(file.taken_at)),
        file.camera ? element("span", {}, file.camera) : null,
        (file.companions ?? []).map(other => element("a", {href: linkToFile(other)}, other.name)),
        element("a", {href: linkToFile(parentOf(file))}, locationOf(file)));
}
