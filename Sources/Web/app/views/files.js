// The view of a folder: where it is, what is in it, and what can be done with it.

import {Problem} from "../core/api.js";
import * as drive from "../core/drive.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {mayChange} from "../core/roles.js";
import {go, linkTo, linkToPath} from "../core/route.js";
import {FileActions} from "../files/actions.js";
import {Breadcrumbs} from "../files/breadcrumbs.js";
import {readFiles, writeFiles} from "../files/clipboard.js";
import {DragAndDrop} from "../files/drag-and-drop.js";
import {entriesFor} from "../files/entries.js";
import {FileList} from "../files/file-list.js";
import {Folder} from "../files/folder.js";
import {viewerOf} from "../files/kinds.js";
import {PlaceFeed} from "../files/place-feed.js";
import {editName} from "../files/rename.js";
import {Toolbar} from "../files/toolbar.js";
import {Viewer} from "../files/viewer.js";
import {openMenu} from "../parts/menu.js";
import {notify} from "../parts/notices.js";
import {filesOfClipboard} from "../uploads/sources.js";

/** Many changes at once are shown together. */
const showPauseMilliseconds = 100;
/** After a change elsewhere the folder is read again: soon if it is small, and later if it is large. */
const lookPauseMilliseconds = {least: 1_500, perFile: 2};

export class FilesView {
    /** It awaits the feed itself, unless a folder was asked for before there was one. */
    awaitsFeed = true;
    element;
    #context;
    #feed;
    #actions;
    #list;
    #crumbs;
    #toolbar;
    #viewer;
    #message = element("div", {class: "message"});
    /** What the field has found, and the way to a search in all folders. */
    #finding = element("p", {class: "finding", role: "status", hidden: true});
    #folder = null;
    #isViewerAfterList = false;
    #loading = new AbortController();
    #showTimer = null;
    #isOutdated = false;
    /** Whether something has changed while a folder was read for the first time. */
    #hasMissedChanges = false;
    /** Whether a message says why there is no folder. */
    #hasFailed = false;
    #lookTimer = null;
    #ending = new AbortController();

    constructor(context) {
        this.#context = context;
        this.#feed = new PlaceFeed(context, this.#ending.signal);
        this.#actions = new FileActions(context.feed);
        const dragging = new DragAndDrop({
            move: (files, folder) => this.#actions.move(files, folder),
            upload: (source, folder) => context.uploader.upload(source, folder),
            selected: () => this.#list.grid.selection.items,
            folder: () => this.#mayChange ? this.#folder.file : null,
        });
        this.#crumbs = new Breadcrumbs(dragging);
        this.#list = new FileList({
            onSelect: files => this.#showSelection(files),
            onMenu: (files, place) => openMenu(this.#entries(files), place),
            onKey: (event, files) => this.#press(event, files),
            decorate: (row, file) => dragging.decorate(row, file),
        });
        this.#toolbar = this.#makeToolbar();
        this.#viewer = new Viewer({
            onShow: file => go(linkToPath(file.path), {replace: true}),
            onClose: () => this.#closeViewer(),
        });
        this.element = element("div", {class: "view files"},
            element("header", {class: "top"}, this.#crumbs.element, this.#toolbar.tools, this.#toolbar.bar),
            this.#finding, this.#list.grid.element, this.#message);
        dragging.acceptFiles(this.element);
        this.#listen();
    }

    /** Opens a folder, or the file in it, by the names of the URL. */
    async open(names) {
        const path = (names.length > 0 ? names : [this.#context.user.username]).join("/");
        const isEarly = drive.isAskedFor(path);
        if (!isEarly) await this.#context.feed.ready;
        this.#stopLoading();
        const shown = this.#folder?.files.find(file => file.path === path && file.kind !== "folder");
        if (shown) {
            if (!this.#viewer.isOpen) this.#isViewerAfterList = true;
            // The browser keeps it with this step of its history, also when the page is loaded again.
            if (this.#isViewerAfterList) history.replaceState({isAfterList: true}, "");
            this.#view(shown);
            return;
        }
        this.#viewer.hide();
        this.#crumbs.show(path);
        if (this.#folder?.file.path === path) return;
        const {signal} = this.#loading;
        this.element.classList.add("loading");
        await this.#feed.follow(path);
        const {file, page} = await drive.open(path, {signal});
        const isFolder = file.kind === "folder";
        // A file that is shared by itself has no folder that the user may see.
        if (!isFolder && file.parent_id === null) return go(linkTo("shared", path), {replace: true});
        await this.#load(isFolder ? file : await drive.get(file.parent_id), {signal, page});
        this.#isViewerAfterList = history.state?.isAfterList === true;
        if (!isFolder) this.#view(file);
        if (!isEarly) return;
        await this.#context.feed.ready;
        if ((await drive.get(file.id)).change !== file.change) this.#lookAgainSoon();
    }

    /** Says why there is no folder. */
    fail(error) {
        this.#folder = null;
        this.#hasFailed = true;
        this.element.classList.remove("loading");
        this.#toolbar.offerChanges(false);
        this.#list.show([]);
        if (error.status === 404) {
            this.#say("folder", "This folder isn’t here",
                "It was moved, renamed or deleted, or you can’t see it.",
                element("a", {class: "button primary", href: linkTo("files")}, "Go to your files"));
        } else {
            this.#say("warning", "The folder can’t be shown", error.message,
                button("Try again", () => this.#context.refresh(), {kind: "primary"}));
        }
    }

    close() {
        this.#ending.abort();
        this.#stopLoading();
        clearTimeout(this.#lookTimer);
        clearTimeout(this.#showTimer);
        this.#viewer.hide();
    }

    // Loading

    #stopLoading() {
        this.#loading.abort();
        this.#loading = new AbortController();
        this.element.classList.remove("loading");
    }

    async #load(file, {signal, page}) {
        const folder = new Folder(file);
        this.#hasMissedChanges = false;
        await folder.load(() => {
            if (signal.aborted) return;
            if (this.#folder === folder) this.#show();
            else this.#enter(folder);
        }, {signal, page});
    }

    #enter(folder) {
        const left = this.#folder?.file;
        const {grid} = this.#list;
        this.#folder = folder;
        this.#hasFailed = false;
        this.element.classList.remove("loading");
        this.#crumbs.show(folder.file.path);
        this.#toolbar.offerChanges(this.#mayChange);
        grid.clearSelection();
        this.#toolbar.clearField();
        this.#show();
        if (this.#hasMissedChanges) this.#lookAgainSoon();
        // Whoever goes up finds the folder that they came from.
        if (left?.parent_id === folder.file.id) grid.reveal(left);
        if (!this.element.contains(document.activeElement)) grid.element.focus({preventScroll: true, focusVisible: false});
    }

    // Changes

    #listen() {
        const {signal} = this.#ending;
        this.#feed.addEventListener("changes", event => this.#take(event.detail), {signal});
        this.#feed.addEventListener("name", () => this.#crumbs.show(this.#crumbs.names.join("/")), {signal});
        this.#feed.addEventListener("role", () => {
            this.#follow();
            if (this.#folder) this.#lookAgainSoon();
        }, {signal});
        document.addEventListener("paste", event => this.#paste(event), {signal});
        document.addEventListener("copy", event => this.#copy(event), {signal});
        document.addEventListener("cut", event => this.#copy(event), {signal});
        document.addEventListener("keydown", event => {
            const isFind = (event.ctrlKey || event.metaKey) && event.key === "f";
            if (!isFind || document.querySelector("dialog[open]")) return;
            event.preventDefault();
            this.#toolbar.startFinding();
        }, {signal});
    }

    #take({reset, changes}) {
        this.#hasMissedChanges = true;
        if (!this.#folder) {
            // The folder may have come back, or be shared again.
            if (reset && this.#hasFailed) this.#context.refresh();
            return;
        }
        const found = this.#folder.apply(changes);
        if (found.isChanged) this.#showSoon();
        if (found.isMoved) this.#follow();
        if (reset || found.isChangedElsewhere) this.#lookAgainSoon();
    }

    #showSoon() {
        if (this.#showTimer !== null) {
            this.#isOutdated = true;
            return;
        }
        this.#show();
        this.#showTimer = setTimeout(() => {
            this.#showTimer = null;
            if (this.#isOutdated) this.#showSoon();
        }, showPauseMilliseconds);
    }

    /** Changes further down change the sizes of folders, and changes above may have moved this one. */
    #lookAgainSoon() {
        const {least, perFile} = lookPauseMilliseconds;
        this.#lookTimer ??= setTimeout(async () => {
            this.#lookTimer = null;
            const folder = this.#folder;
            await this.#follow();
            if (folder === null || this.#folder !== folder) return;
            const onPage = () => { if (this.#folder === folder) this.#show(); };
            await folder.load(onPage, {signal: this.#ending.signal}).catch(error => {
                // The list stays as it is until the server answers.
                if (error.isPassing && this.#folder === folder) this.#lookAgainSoon();
            });
        }, least + this.#folder.files.length * perFile);
    }

    /** Goes along if the folder has another name or place now, or if the user may do more or less in it. */
    async #follow() {
        const folder = this.#folder;
        if (!folder) return;
        try {
            const file = await drive.get(folder.file.id);
            if (this.#folder !== folder) return;
            if (file.status === "deleted") {
                await this.#leave(`“${file.name}” was moved to the trash`);
            } else if (file.path !== folder.file.path) {
                this.#folder = null;
                go(linkToPath(file.path), {replace: true});
            } else if (file.role !== folder.file.role) {
                folder.file = file;
                this.#toolbar.offerChanges(this.#mayChange);
                this.#showSelection(this.#list.grid.selection.items);
                this.#show();
            }
        } catch (error) {
            if (error.status === 404 && this.#folder === folder) await this.#leave().catch(() => this.fail(error));
        }
    }

    /** Goes to the closest folder above that is still there. */
    async #leave(reason = `“${this.#folder.file.name}” isn’t here any more`) {
        const folder = this.#folder;
        const names = folder.file.path.split("/");
        let above = null;
        while (above === null && names.length > 1) {
            names.pop();
            above = await drive.find(names.join("/")).catch(error => {
                if (error.status !== 404) throw error;
                return null;
            });
        }
        if (this.#folder !== folder) return;
        if (above === null) return this.fail(new Problem(404));
        this.#folder = null;
        notify(reason);
        go(linkToPath(above.path), {replace: true});
    }

    // What it shows

    #show() {
        if (!this.#folder) return;
        this.#isOutdated = false;
        const {files, isComplete} = this.#folder;
        this.#list.show(files);
        this.#showFinding();
        if (this.#list.shown.length > 0 || !isComplete) {
            this.#message.replaceChildren();
        } else if (files.length > 0) {
            this.#say("search", "Nothing found", `No name in this folder has “${this.#toolbar.text}”.`);
        } else if (!this.#mayChange) {
            this.#say("folder", "This folder is empty", `${this.#folder.file.owner} shares it with you.`);
        } else {
            this.#say("upload", "This folder is empty", "Drop files here, or choose some.",
                button("Upload files", () => this.#choose(), {kind: "primary"}));
        }
    }

    #showFinding() {
        const text = this.#toolbar.text.trim();
        this.#finding.hidden = text === "";
        if (text === "") return;
        this.#finding.replaceChildren(`${format.number(this.#list.shown.length)} in this folder. `,
            element("a", {href: linkTo("search", text)}, `Search all your files for “${text}”`));
    }

    #say(picture, title, text, action = null) {
        this.#message.replaceChildren(...[icon(picture), element("h2", {}, title),
            element("p", {}, text), action].filter(Boolean));
    }

    #makeToolbar() {
        return new Toolbar({
            find: text => {
                this.#list.find(text);
                this.#show();
            },
            leaveField: () => {
                this.#list.grid.element.focus();
                if (this.#list.shown.length > 0) this.#list.grid.reveal(this.#list.shown[0]);
            },
            openOrders: place => this.#list.openOrders(place),
            areTiles: this.#list.areTiles,
            showTiles: areTiles => this.#list.showTiles(areTiles),
            createFolder: () => this.#createFolder(),
            uploadFiles: () => this.#choose(),
            uploadFolder: () => this.#choose({isFolder: true}),
            download: () => this.#actions.download([this.#folder.file]),
            clearSelection: () => this.#list.grid.clearSelection(),
        });
    }

    #showSelection(files) {
        this.element.classList.toggle("has-selection", files.length > 0);
        this.#toolbar.showSelection(files, files.length > 0 ? this.#entries(files) : []);
    }

    #view(file) {
        this.#viewer.show(file, this.#list.shown.filter(other => viewerOf(other) !== null));
    }

    /** The list is one step back, unless somebody came to the file by its URL. */
    #closeViewer() {
        if (this.#isViewerAfterList) history.back();
        else go(linkToPath(this.#folder.file.path), {replace: true});
    }

    // What users do

    get #mayChange() {
        // While another folder is loading, nobody knows yet what they may do there.
        return this.#folder !== null && !this.element.classList.contains("loading") && mayChange(this.#folder.file);
    }

    #entries(files) {
        return entriesFor(files, {
            role: this.#folder.file.role, actions: this.#actions,
            rename: file => this.#rename(file), share: file => this.#share(file),
        });
    }

    async #share(file) {
        const {openSharing} = await import("../sharing/dialog.js");
        await openSharing(file, this.#context.user);
    }

    #press(event, files) {
        const entry = files.length > 0 && this.#entries(files).find(known => known?.key === event.key);
        const isPlain = !event.ctrlKey && !event.metaKey && !event.altKey;
        if (event.key === "Backspace" && this.#crumbs.parentLink) {
            go(this.#crumbs.parentLink);
        } else if (entry) {
            entry.run();
        } else if (event.key === "?") {
            import("../parts/key-help.js").then(({showKeys}) => showKeys());
        } else if (isPlain && event.key.length === 1) {
            // Typing finds. The character itself goes into the field.
            this.#toolbar.startFinding();
            return;
        } else {
            return;
        }
        event.preventDefault();
    }

    async #rename(file) {
        const {grid} = this.#list;
        grid.reveal(file);
        await editName(grid.rowOf(file), file, name => this.#actions.rename(file, name));
        this.#show();
        // Whoever clicked elsewhere stays there.
        if (document.activeElement === document.body) grid.element.focus();
    }

    async #createFolder() {
        const folder = await this.#actions.createFolder(this.#folder.file);
        if (!folder) return;
        this.#show();
        this.#list.grid.reveal(folder);
    }

    #choose(options) {
        this.#context.uploader.choose(this.#folder.file, options);
    }

    #copy(event) {
        const {grid} = this.#list;
        const files = grid.selection.itemsForKeys;
        if (event.target === grid.element && files.length > 0) writeFiles(event, files);
    }

    #paste(event) {
        if (event.target.closest("input, textarea, dialog") || !this.#mayChange) return;
        const folder = this.#folder.file;
        const own = readFiles(event);
        if (own?.isCut) this.#actions.move(own.files, folder);
        else if (own) this.#actions.copy(own.files, folder);
        else if (event.clipboardData.files.length === 0) return;
        else this.#context.uploader.upload(filesOfClipboard(event.clipboardData), folder);
        event.preventDefault();
    }
}
