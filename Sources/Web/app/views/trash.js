// The trash: all that the user may restore, in their own drive, in team drives and in shared folders.

import * as drive from "../api/drive.js";
import {confirmAction} from "../components/dialog.js";
import {openMenu} from "../components/menu.js";
import {SearchableList} from "../components/searchable-list.js";
import {selectionBar} from "../components/selection-bar.js";
import {showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {isOwn, locationOf, ownDrivePath} from "../core/locations.js";
import {faceAndName} from "../core/display-names.js";
import {canEdit, canShare} from "../core/roles.js";
import {FileActions} from "../files/actions.js";
import {retentionNote} from "../files/retention.js";
import {thumbnailOf} from "../files/thumbnails.js";
import {readShares} from "../sharing/received.js";
import {Semaphore} from "../uploads/semaphore.js";

const refreshDelayMilliseconds = 2_000;
const maxConcurrentRequests = 4;

export class TrashView {
    element;
    searchTarget;
    #refresh;
    #actions;
    #grid;
    #bar = element("div", {class: "bar"});
    #message = element("div", {class: "message"});
    #warning = element("div", {class: "failure", role: "alert", hidden: true});
    #note = retentionNote(time => `Items in the trash are permanently deleted after ${time}.`);
    #empty;
    #received;
    /** The deleted files by drive. */
    #files = new Map();
    /** @type {AbortController | null} Aborts the load in progress, or is null. */
    #loading = null;
    #isLoaded = false;
    /** @type {number | null} */
    #timer = null;
    #lifetime = new AbortController();

    /** @param {Context} context */
    constructor({feed, notifications, received, refresh}) {
        this.#received = received;
        this.#refresh = refresh;
        this.#actions = new FileActions(feed);
        this.searchTarget = this.#createList();
        this.#grid = this.searchTarget.grid;
        this.#empty = button("Empty trash", () => this.#emptyAll(), {icon: "trash", disabled: true});
        this.element = element("div", {class: "view trash"},
            element("header", {class: "top"}, element("h1", {}, "Trash"),
                element("div", {class: "tools"}, this.#empty), this.#bar),
            this.#warning, this.searchTarget.status, this.#grid.element, this.#message);
        feed.addEventListener("changes", () => this.#refreshSoon(), {signal: this.#lifetime.signal});
        notifications.addEventListener("change", () => this.#refreshSoon(), {signal: this.#lifetime.signal});
    }

    async open() {
        this.#loading?.abort();
        const {signal} = this.#loading = new AbortController();
        const permits = new Semaphore(maxConcurrentRequests);
        const failed = [];
        const load = (name, title) => permits.run(() => this.#load(name, signal), signal).catch(() => failed.push(title));
        const own = load(ownDrivePath(), "“My files”");
        const shares = await readShares({signal}).catch(() => {
            failed.push("some shared folders and team drives");
            return this.#received.shares;
        });
        const others = Map.groupBy(shares.filter(share => share.kind === "folder" && canEdit(share)),
            share => drive.driveOf(share));
        others.delete(ownDrivePath());
        await Promise.all([own, ...[...others].map(([name, folders]) =>
            load(name, folders.map(folder => `“${folder.name}”`).join(", ")))]);
        if (signal.aborted) return;
        this.#loading = null;
        this.#isLoaded = true;
        for (const name of this.#files.keys()) if (!isOwn(name) && !others.has(name)) this.#files.delete(name);
        this.#warning.hidden = failed.length === 0;
        this.#warning.replaceChildren(element("p", {}, `Couldn’t load the deleted items of ${failed.join(", ")}.`),
            button("Retry", this.#refresh, {icon: "retry"}));
        this.#show();
    }

    async #load(name, signal) {
        const files = [];
        // A reload keeps the old rows, and so the selection, until it has read all pages.
        if (!this.#files.has(name)) this.#files.set(name, files);
        for await (const page of drive.pagesOfTrash(name, {signal})) {
            // Restoring an item needs access to its folder.
            files.push(...page.filter(file => canEdit(file) && file.parent_id !== null));
            if (files.length > 0) this.#show();
        }
        this.#files.set(name, files);
    }

    close() {
        this.#lifetime.abort();
        this.#loading?.abort();
        clearTimeout(this.#timer);
    }

    #refreshSoon() {
        this.#timer ??= setTimeout(() => {
            this.#timer = null;
            if (this.#loading) this.#refreshSoon();
            else this.#refresh();
        }, refreshDelayMilliseconds);
    }

    #show() {
        const files = [...this.#files.values()].flat();
        const isComplete = this.#isLoaded && this.#warning.hidden;
        const hasFolders = files.some(({kind}) => kind === "folder");
        this.searchTarget.show(files, {isComplete, note: hasFolders ? "Files in deleted folders aren’t searched." : ""});
        this.#empty.disabled = !files.some(({path}) => isOwn(path));
        const isEmpty = files.length === 0 && !this.#loading && this.#warning.hidden;
        this.#message.replaceChildren(...(!isEmpty ? [] : [icon("trash"),
            element("h2", {}, "Trash is empty"),
            element("p", {}, this.#note)]));
    }

    /** @returns {SearchableList<Having<Item, "deleted_at">>} */
    #createList() {
        return new SearchableList({
            label: "Deleted files", searchLabel: "Search trash", order: {key: "modified", isDescending: true},
            textOf: file => `${locationOf(file)} ${file.name}`,
            columns: [
                {key: "name", title: "Name", sorts: true, cell: file => element("div", {class: "names"},
                    element("span", {title: file.path}, file.name),
                    element("small", {}, `${format.date(file.deleted_at)} · ${locationOf(file)}`))},
                {key: "place", title: "Original location", sorts: file => locationOf(file),
                    cell: file => element("span", {}, locationOf(file))},
                {key: "modified", title: "Deleted", sorts: file => Date.parse(file.deleted_at), cell: file => element("span",
                    {title: format.fullDate(file.deleted_at)}, format.date(file.deleted_at))},
                {key: "size", title: "Size", sorts: true, cell: file => format.size(file.size)},
                {key: "user", title: "Deleted by", sorts: file => file.deleted_by ?? "",
                    cell: file => file.deleted_by ? faceAndName(file.deleted_by) : ""},
            ],
            preview: (file, size) => thumbnailOf(file, size),
            onSelect: files => this.#showBar(files),
            onMenu: (files, place) => openMenu(this.#menuItems(files), place),
            onKey: (event, files) => {
                if (event.key === "Delete" && files.length > 0 && files.every(canShare)) this.#deletePermanently(files);
            },
        });
    }

    /** @param {Item[]} files */
    #menuItems(files) {
        return [
            {text: "Restore", icon: "restore", run: () => this.#restore(files)},
            files.every(canShare) && {text: "Delete permanently", icon: "trash", kind: "danger",
                run: () => this.#deletePermanently(files)},
        ].filter(Boolean);
    }

    /** @param {Item[]} files */
    #showBar(files) {
        this.#bar.replaceChildren(...selectionBar(files, this.#menuItems(files),
            {clear: () => this.#grid.clearSelection()}));
    }

    /** @param {Item[]} files */
    async #restore(files) {
        await this.#actions.restore(files);
        await this.#refresh();
    }

    /** @param {Item[]} files */
    async #deletePermanently(files) {
        if (!await confirmDeletion(`Permanently delete ${format.items(files)}?`)) return;
        await this.#actions.deletePermanently(files);
        await this.#refresh();
    }

    async #emptyAll() {
        const note = this.#files.size > 1 ? "Items that belong to other users or teams stay in the trash. " : "";
        if (!await confirmDeletion("Permanently delete all trash from “My files”?", note)) return;
        try {
            await drive.emptyTrash();
        } catch (error) {
            showError(error, "Couldn’t empty the trash");
        }
        await this.#refresh();
    }
}

function confirmDeletion(question, note = "") {
    return confirmAction(question, `${note}This can’t be undone.`, "Delete permanently");
}
