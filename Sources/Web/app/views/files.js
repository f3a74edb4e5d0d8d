// The file browser.

import {Problem} from "../api/client.js";
import * as drive from "../api/drive.js";
import {openMenu} from "../components/menu.js";
import {selectionBar} from "../components/selection-bar.js";
import {showError, toast} from "../components/toasts.js";
import {loadDeferred} from "../core/deferred.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {isOwn, rootOf} from "../core/locations.js";
import {canEdit} from "../core/roles.js";
import {navigate, linkTo, linkToFile, linkToPath, showAddress} from "../core/route.js";
import {FileActions} from "../files/actions.js";
import {backlogNotice} from "../files/backlog.js";
import {Breadcrumbs} from "../files/breadcrumbs.js";
import {handleClipboard} from "../files/clipboard.js";
import {DetailsPanel} from "../files/details-panel.js";
import {DragAndDrop} from "../files/drag-and-drop.js";
import {FileList} from "../files/file-list.js";
import {hasThumbnail, viewerOf} from "../files/file-types.js";
import {FolderFeed} from "../files/folder-feed.js";
import {Folder} from "../files/folder.js";
import {menuItems} from "../files/menu-items.js";
import {editName} from "../files/rename.js";
import {Toolbar} from "../files/toolbar.js";
import {openShareDialog, sharingEvents} from "../sharing/dialog.js";
import {filesOfClipboard} from "../uploads/sources.js";

/** Coalesces bursts of changes into one render. */
const renderThrottleMilliseconds = 100;
/** The delay before reloading the folder after a change elsewhere. It grows with the folder's size. */
const reloadDelayMilliseconds = {min: 1_500, perFile: 2};

export class FilesView {
    /** This view waits for the feed itself, except for a prefetched folder. */
    awaitsFeed = true;
    element;
    #context;
    #feed;
    #actions;
    #list;
    #breadcrumbs;
    #toolbar;
    #viewer;
    #details;
    #bar = element("div", {class: "bar"});
    #backlog = backlogNotice(() => this.#drivesWithPreviews);
    /** @type {HTMLElement | null} */
    #welcome = null;
    #searchText = "";
    #message = element("div", {class: "message"});
    /** The number of matches, and a link to search all folders. */
    #searchStatus = element("p", {class: "search-status", role: "status", hidden: true});
    /** @type {Folder | null} */
    #folder = null;
    #isViewerAfterList = false;
    #loading = new AbortController();
    /** @type {number | null} */
    #showTimer = null;
    #isOutdated = false;
    /** Whether changes arrived while a folder was first loading. */
    #hasMissedChanges = false;
    /** Whether an error is shown instead of a folder. */
    #hasFailed = false;
    /** @type {number | null} */
    #reloadTimer = null;
    #lifetime = new AbortController();

    /** @param {Context} context */
    constructor(context) {
        this.#context = context;
        this.#feed = new FolderFeed(context, this.#lifetime.signal);
        this.#actions = new FileActions(context.feed);
        const dragging = new DragAndDrop({
            move: (files, folder) => this.#actions.move(files, folder),
            upload: (source, folder) => context.uploader.upload(source, folder),
            selected: () => this.#list.grid.selection.items,
            folder: () => this.#canEdit ? this.#folder?.file : null,
        });
        this.#breadcrumbs = new Breadcrumbs(dragging);
        this.#list = new FileList({
            onSelect: files => this.#showSelection(files),
            onMenu: (files, place) => openMenu(this.#menuItems(files), place),
            onKey: (event, files) => this.#handleKey(event, files),
            decorate: (row, file) => dragging.decorate(row, file),
        });
        const shared = {actions: this.#actions, share: file => openShareDialog(file, context.user)};
        this.#details = new DetailsPanel({...shared, grid: this.#list.grid, signal: this.#lifetime.signal,
            folder: () => this.#folder?.file});
        this.#toolbar = new Toolbar({...shared, list: this.#list, details: this.#details,
            upload: options => this.#choose(options), createFolder: () => this.#createFolder()});
        this.element = element("div", {class: "view files"},
            element("header", {class: "top"}, this.#breadcrumbs.element, this.#toolbar.sharing), this.#toolbar.element,
            this.#searchStatus, element("div", {class: "pane"}, this.#list.grid.element, this.#message),
            this.#backlog.element, this.#bar, this.#details.element);
        dragging.acceptFiles(this.element);
        this.#listen();
    }

    /** Opens the folder or file that the route's segments name, by its path or its ID. */
    async open(names) {
        const route = location.hash;
        const wanted = (names.length > 0 ? names : [this.#context.user.username]).join("/");
        const isPrefetched = drive.isPrefetched(wanted);
        if (!isPrefetched) await this.#context.feed.ready;
        this.#stopLoading();
        /** @param {Item} file */
        const isWanted = ({id, path}) => id === wanted || path === wanted;
        const shown = this.#folder?.files.find(file => isWanted(file) && file.kind !== "folder");
        if (shown) {
            if (!this.#viewer?.isOpen) this.#isViewerAfterList = true;
            // Stored in the history entry, so that it survives a reload.
            if (this.#isViewerAfterList) history.replaceState({isAfterList: true}, "");
            showAddress(shown, route);
            return this.#view(shown);
        }
        this.#viewer?.hide();
        if (this.#folder && isWanted(this.#folder.file)) {
            this.#showPath(this.#folder.file.path);
            return showAddress(this.#folder.file, route);
        }
        const {signal} = this.#loading;
        if (this.#folder) this.#context.search.clear();
        this.element.classList.add("loading");
        // An ID doesn't say which changes to follow, so its listing precedes the subscription.
        const isID = names.length === 1 && wanted.includes(":");
        const early = isID && await this.#openByID(wanted, signal);
        const path = isID ? early.file.path : wanted;
        this.#showPath(path);
        await this.#feed.follow(path);
        const {file, page} = early || await drive.open(path, {signal});
        signal.throwIfAborted();
        const isFolder = file.kind === "folder";
        // The user can't see the parent of a file that is shared by itself.
        if (!isFolder && file.parent_id === null) return navigate(linkTo("shared", path), {replace: true});
        showAddress(file, route);
        await this.#load(isFolder ? file : await drive.get(file.parent_id), {signal, page});
        this.#isViewerAfterList = history.state?.isAfterList === true;
        if (!isFolder) await this.#view(file);
        if (!isPrefetched && !isID) return;
        await this.#context.feed.ready;
        const latest = await drive.get(file.id);
        if (latest.change !== file.change || latest.role !== file.role) this.#scheduleReload();
    }

    async #openByID(id, signal) {
        try {
            const opened = await drive.open(id, {signal});
            if (opened.file.status === "deleted") throw new Problem(404);
            return opened;
        } catch (error) {
            if (!signal.aborted) this.#showPath(this.#context.user.username);
            throw error;
        }
    }

    #showPath(path) {
        this.#breadcrumbs.show(path);
        this.#context.navigation.mark("files", isOwn(path) ? null : rootOf(path));
    }

    /** Shows why the folder couldn't be loaded. */
    fail(error) {
        this.#folder = null;
        this.#hasFailed = true;
        this.element.classList.remove("loading");
        this.#toolbar.show(null);
        this.#welcome?.remove();
        this.#list.show([]);
        if (error.status === 404) {
            this.#showMessage("folder", "Folder not found",
                "It may have been moved, renamed or deleted, or you may not have access.",
                element("a", {class: "button primary", href: linkTo("files")}, "Go to your files"));
        } else {
            this.#showMessage("warning", "Couldn’t load this folder", error.message,
                button("Try again", () => this.#context.refresh(), {kind: "primary"}));
        }
    }

    /** Filters the folder while the user types in the search box. */
    find(text) {
        this.#searchText = text.trim();
        this.#list.find(text);
        this.#show();
    }

    leaveSearch() {
        this.#list.grid.element.focus();
        if (this.#list.shown.length > 0) this.#list.grid.reveal(this.#list.shown[0]);
    }

    close() {
        this.#lifetime.abort();
        this.#backlog.stop();
        this.#stopLoading();
        clearTimeout(this.#reloadTimer);
        clearTimeout(this.#showTimer);
        this.#viewer?.hide();
    }

    // Loading

    #stopLoading() {
        this.#loading.abort();
        this.#loading = new AbortController();
        this.element.classList.remove("loading");
    }

    /** @param {Item} file */
    async #load(file, {signal, page}) {
        const folder = new Folder(file);
        this.#hasMissedChanges = false;
        await folder.load(() => {
            if (signal.aborted) return;
            if (this.#folder === folder) this.#show();
            else this.#enter(folder);
        }, {signal, page});
    }

    /** @param {Folder} folder */
    #enter(folder) {
        const previous = this.#folder?.file;
        const {grid} = this.#list;
        this.#folder = folder;
        this.#hasFailed = false;
        this.element.classList.remove("loading");
        this.#breadcrumbs.show(folder.file.path);
        this.#toolbar.show(folder.file);
        this.#toolbar.loadFaces();
        this.#list.reset(folder.files);
        this.#show();
        if (this.#hasMissedChanges) this.#scheduleReload();
        // After navigating up, highlight the folder that the user came from.
        if (previous?.parent_id === folder.file.id) grid.reveal(previous);
        if (!this.element.contains(document.activeElement) && !document.activeElement?.matches("input")) {
            grid.element.focus({preventScroll: true, focusVisible: false});
        }
    }

    // Changes

    #listen() {
        const {signal} = this.#lifetime;
        this.#feed.addEventListener("changes", event => this.#applyChanges(/** @type {CustomEvent} */ (event).detail),
            {signal});
        this.#feed.addEventListener("name", () => this.#breadcrumbs.show(this.#breadcrumbs.names.join("/")), {signal});
        this.#feed.addEventListener("role", () => {
            this.#follow();
            if (this.#folder) this.#scheduleReload();
        }, {signal});
        sharingEvents.addEventListener("change", () => {
            this.#toolbar.loadFaces();
            this.#details.refresh(0);
            if (this.#folder) this.#scheduleReload();
        }, {signal});
        // Whether a team lets its members share is known only after the first render.
        this.#context.received.addEventListener("change", () => this.#toolbar.show(this.#folder?.file ?? null), {signal});
        handleClipboard({grid: this.#list.grid, actions: this.#actions, signal,
            upload: (data, folder) => this.#context.uploader.upload(filesOfClipboard(data), folder),
            target: () => this.#canEdit ? this.#folder?.file : undefined});
    }

    #applyChanges({reset, changes}) {
        this.#hasMissedChanges = true;
        if (!this.#folder) {
            // The folder may have been restored or shared again.
            if (reset && this.#hasFailed) this.#context.refresh();
            return;
        }
        const found = this.#folder.apply(changes);
        if (found.isChanged) this.#showSoon();
        if (found.isChanged && this.#list.grid.selection.isEmpty) this.#details.refresh();
        if (found.isMoved) this.#follow();
        if (reset || found.isChangedElsewhere) this.#scheduleReload();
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
        }, renderThrottleMilliseconds);
    }

    /** Changes in descendants affect folder sizes, and changes in ancestors may have moved this folder. */
    #scheduleReload() {
        const {min, perFile} = reloadDelayMilliseconds;
        this.#reloadTimer ??= setTimeout(async () => {
            this.#reloadTimer = null;
            const folder = this.#folder;
            await this.#follow();
            if (folder === null || this.#folder !== folder) return;
            const onPage = () => { if (this.#folder === folder) this.#show(); };
            await folder.load(onPage, {signal: this.#lifetime.signal}).catch(error => {
                // Keep the current list until the server responds.
                if (error.isTransient && this.#folder === folder) this.#scheduleReload();
            });
        }, min + (this.#folder?.files.length ?? 0) * perFile);
    }

    /** Follows the folder if it was renamed, moved or deleted, or if the user's role has changed. */
    async #follow() {
        const folder = this.#folder;
        if (!folder) return;
        try {
            const file = await drive.get(folder.file.id);
            if (this.#folder !== folder) return;
            if (file.status === "deleted") {
                await this.#leave(`“${file.name}” was moved to trash`);
            } else if (file.path !== folder.file.path) {
                this.#folder = null;
                navigate(linkToPath(file.path), {replace: true});
            } else if (file.role !== folder.file.role) {
                folder.file = file;
                this.#toolbar.show(file);
                this.#show();
            }
        } catch (error) {
            if (error.status === 404 && this.#folder === folder) await this.#leave().catch(() => this.fail(error));
        }
    }

    /** Navigates to the nearest ancestor that still exists. */
    async #leave(reason = "") {
        const folder = this.#folder;
        if (!folder) return;
        reason ||= `“${folder.file.name}” is no longer available`;
        const names = folder.file.path.split("/");
        let ancestor = null;
        while (ancestor === null && names.length > 1) {
            names.pop();
            ancestor = await drive.find(names.join("/")).catch(error => {
                if (error.status !== 404) throw error;
                return null;
            });
        }
        if (this.#folder !== folder) return;
        if (ancestor === null) return this.fail(new Problem(404));
        this.#folder = null;
        toast(reason);
        navigate(linkToPath(ancestor.path), {replace: true});
    }

    // Rendering

    #show() {
        if (!this.#folder) return;
        this.#isOutdated = false;
        const {files, isComplete} = this.#folder;
        this.#list.show(files);
        this.#showSearchStatus();
        this.#backlog.refresh();
        if (this.#isEmptyDrive) this.#showWelcome().catch(showError);
        else this.#welcome?.remove();
        if (this.#list.shown.length > 0 || !isComplete || this.#isEmptyDrive) {
            this.#message.replaceChildren();
        } else if (files.length > 0) {
            this.#showMessage("search", "No results", `Nothing in this folder matches “${this.#searchText}”.`);
        } else if (!this.#canEdit) {
            this.#showMessage("folder", "This folder is empty", "Files that others add will appear here.");
        } else {
            this.#showMessage("upload", "This folder is empty", "Drop files here to upload them.",
                button("Upload files", () => this.#choose(), {icon: "upload"}));
        }
    }

    /** A path begins with the drive's name only for those who may see all of it, and thus its backlog. */
    get #drivesWithPreviews() {
        if (!this.#folder?.files.some(hasThumbnail)) return [];
        const name = drive.driveOf(this.#folder.file);
        return rootOf(this.#folder.file.path) === name ? [name] : [];
    }

    get #isEmptyDrive() {
        const folder = this.#folder;
        return folder?.isComplete && folder.file.path === this.#context.user.username && folder.files.length === 0;
    }

    async #showWelcome() {
        const {welcomePage} = await loadDeferred();
        this.#welcome ??= welcomePage(this.#context,
            {upload: () => this.#choose(), createFolder: () => this.#createFolder(), signal: this.#lifetime.signal});
        if (this.#isEmptyDrive && !this.#welcome.isConnected) this.#message.after(this.#welcome);
    }

    #showSearchStatus() {
        const text = this.#searchText;
        this.#searchStatus.hidden = text === "";
        if (text === "") return;
        this.#searchStatus.replaceChildren(`${format.number(this.#list.shown.length)} in this folder. `,
            element("a", {href: linkTo("search", text)}, `Search all files for “${text}”`));
    }

    /** @param {Child} action */
    #showMessage(iconName, title, text, action = null) {
        this.#message.replaceChildren(...[icon(iconName), element("h2", {}, title),
            element("p", {}, text), action].filter(Boolean));
    }

    /** @param {Item[]} files */
    #showSelection(files) {
        this.#bar.replaceChildren(...selectionBar(files, files.length > 0 ? this.#menuItems(files) : [],
            {clear: () => this.#list.grid.clearSelection(), detail: format.totalSize(files)}));
        this.#details.update();
    }

    /** @param {Item} file */
    async #view(file) {
        const route = location.hash;
        const {DriveViewer} = await loadDeferred();
        if (location.hash !== route || this.#lifetime.signal.aborted) return;
        this.#viewer ??= new DriveViewer({
            user: this.#context.user, actions: this.#actions,
            onShow: shown => navigate(linkToFile(shown), {replace: true}),
            onClose: () => this.#closeViewer(),
        });
        this.#viewer.show(file, this.#list.shown.filter(other => viewerOf(other) !== null));
    }

    /** The list is the previous history entry, unless the file was opened by its URL. */
    #closeViewer() {
        if (this.#isViewerAfterList) history.back();
        else if (this.#folder) navigate(linkToPath(this.#folder.file.path), {replace: true});
    }

    // Actions

    get #canEdit() {
        // The user's role is unknown while another folder is loading.
        return this.#folder !== null && !this.element.classList.contains("loading") && canEdit(this.#folder.file);
    }

    /** @param {Item[]} files */
    #menuItems(files) {
        return menuItems(files, {
            role: this.#folder?.file.role, actions: this.#actions, showDetails: file => this.#details.open(file),
            rename: file => this.#rename(file), share: file => openShareDialog(file, this.#context.user),
        });
    }

    /** @param {Item[]} files */
    #handleKey(event, files) {
        const entry = files.length > 0 && this.#menuItems(files).find(known => known?.key === event.key);
        if (event.key === "Backspace" && this.#breadcrumbs.parentLink) {
            navigate(this.#breadcrumbs.parentLink);
        } else if (entry) {
            entry.run();
        } else {
            return;
        }
        event.preventDefault();
    }

    /** @param {Item} file */
    async #rename(file) {
        const {grid} = this.#list;
        grid.reveal(file);
        await editName(grid.rowOf(file), file, name => this.#actions.rename(file, name));
        this.#show();
        // Don't take the focus if the user has clicked elsewhere.
        if (document.activeElement === document.body) grid.element.focus();
    }

    async #createFolder() {
        const folder = this.#folder && await this.#actions.createFolder(this.#folder.file);
        this.#show();
        if (folder) this.#list.grid.reveal(folder);
        return folder;
    }

    #choose(options) {
        if (this.#folder) this.#context.uploader.choose(this.#folder.file, options);
    }
}
