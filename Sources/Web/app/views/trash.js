// The trash, from which items can be restored for 30 days.

import * as drive from "../api/drive.js";
import {showConfirmDialog} from "../components/dialog.js";
import {Grid} from "../components/grid.js";
import {openMenu} from "../components/menu.js";
import {selectionBar} from "../components/selection-bar.js";
import {showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {locationOf} from "../core/locations.js";
import {FileActions} from "../files/actions.js";
import {iconOf} from "../files/file-types.js";

const refreshDelayMilliseconds = 500;

export class TrashView {
    element;
    #refresh;
    #actions;
    #grid;
    #bar = element("div", {class: "bar"});
    #message = element("div", {class: "message"});
    #empty;
    #timer = null;
    #lifetime = new AbortController();

    constructor({feed, refresh}) {
        this.#refresh = refresh;
        this.#actions = new FileActions(feed);
        this.#grid = this.#createGrid();
        this.#empty = button("Empty trash", () => this.#emptyAll(), {icon: "trash"});
        this.element = element("div", {class: "view trash"},
            element("header", {class: "top"}, element("h1", {}, "Trash"),
                element("div", {class: "tools"}, this.#empty), this.#bar),
            this.#grid.element, this.#message);
        feed.addEventListener("changes", () => this.#refreshSoon(), {signal: this.#lifetime.signal});
    }

    async open() {
        const files = [];
        for await (const page of drive.pagesOfTrash({signal: this.#lifetime.signal})) {
            files.push(...page);
            this.#show([...files]);
        }
    }

    close() {
        this.#lifetime.abort();
        clearTimeout(this.#timer);
    }

    #refreshSoon() {
        this.#timer ??= setTimeout(() => {
            this.#timer = null;
            this.#refresh();
        }, refreshDelayMilliseconds);
    }

    #show(files) {
        this.#grid.show(files);
        this.#empty.disabled = files.length === 0;
        this.#message.replaceChildren(...(files.length > 0 ? [] : [icon("trash"),
            element("h2", {}, "Trash is empty"),
            element("p", {}, "Items in the trash are permanently deleted after 30 days.")]));
    }

    #createGrid() {
        return new Grid({
            label: "Deleted files",
            columns: [
                {key: "name", title: "Name", cell: file => element("div", {class: "names"},
                    element("span", {title: file.path}, file.name),
                    element("small", {}, `${format.date(file.deleted_at)} · ${format.size(file.size)}`))},
                {key: "place", title: "Original location", cell: file => element("span", {}, locationOf(file))},
                {key: "modified", title: "Deleted", cell: file => element("span",
                    {title: format.fullDate(file.deleted_at)}, format.date(file.deleted_at))},
                {key: "size", title: "Size", cell: file => format.size(file.size)},
                {key: "user", title: "Deleted by", cell: file => element("span", {}, file.deleted_by)},
            ],
            preview: file => icon(iconOf(file)),
            onSelect: files => this.#showBar(files),
            onMenu: (files, place) => openMenu(this.#menuItems(files), place),
            onKey: (event, files) => {
                if (event.key === "Delete" && files.length > 0) this.#deletePermanently(files);
            },
        });
    }

    #menuItems(files) {
        return [
            {text: "Restore", icon: "restore", run: () => this.#restore(files)},
            {text: "Delete permanently", icon: "trash", kind: "danger", run: () => this.#deletePermanently(files)},
        ];
    }

    #showBar(files) {
        this.element.classList.toggle("has-selection", files.length > 0);
        this.#bar.replaceChildren(...selectionBar(files, this.#menuItems(files),
            {clear: () => this.#grid.clearSelection()}));
    }

    async #restore(files) {
        await this.#actions.restore(files);
        await this.#refresh();
    }

    async #deletePermanently(files) {
        if (!await confirmDeletion(`Permanently delete ${format.items(files)}?`)) return;
        await this.#actions.deletePermanently(files);
        await this.#refresh();
    }

    async #emptyAll() {
        if (!await confirmDeletion("Permanently delete all items in the trash?")) return;
        try {
            await drive.emptyTrash();
        } catch (error) {
            showError(error, "Couldn’t empty the trash");
        }
        await this.#refresh();
    }
}

async function confirmDeletion(question) {
    return await showConfirmDialog(question, element("p", {}, "This can’t be undone."), [
        {text: "Cancel", outcome: null},
        {text: "Delete permanently", outcome: "delete", kind: "primary danger"},
    ]) === "delete";
}
