// What was deleted. It can be restored for 30 days.

import * as drive from "../core/drive.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {placeOf} from "../core/places.js";
import {FileActions} from "../files/actions.js";
import {iconOf} from "../files/kinds.js";
import {ask} from "../parts/dialog.js";
import {Grid} from "../parts/grid.js";
import {openMenu} from "../parts/menu.js";
import {report} from "../parts/notices.js";
import {selectionBar} from "../parts/selection-bar.js";

const refreshPauseMilliseconds = 500;

export class TrashView {
    element;
    #refresh;
    #actions;
    #grid;
    #bar = element("div", {class: "bar"});
    #message = element("div", {class: "message"});
    #empty;
    #timer = null;
    #ending = new AbortController();

    constructor({feed, refresh}) {
        this.#refresh = refresh;
        this.#actions = new FileActions(feed);
        this.#grid = this.#makeGrid();
        this.#empty = button("Empty the trash", () => this.#emptyAll(), {icon: "trash"});
        this.element = element("div", {class: "view trash"},
            element("header", {class: "top"}, element("h1", {}, "Trash"),
                element("div", {class: "tools"}, this.#empty), this.#bar),
            this.#grid.element, this.#message);
        feed.addEventListener("changes", () => this.#refreshSoon(), {signal: this.#ending.signal});
    }

    async open() {
        const files = [];
        for await (const page of drive.pagesOfTrash({signal: this.#ending.signal})) {
            files.push(...page);
            this.#show([...files]);
        }
    }

    close() {
        this.#ending.abort();
        clearTimeout(this.#timer);
    }

    #refreshSoon() {
        this.#timer ??= setTimeout(() => {
            this.#timer = null;
            this.#refresh();
        }, refreshPauseMilliseconds);
    }

    #show(files) {
        this.#grid.show(files);
        this.#empty.disabled = files.length === 0;
        this.#message.replaceChildren(...(files.length > 0 ? [] : [icon("trash"),
            element("h2", {}, "The trash is empty"),
            element("p", {}, "What you delete stays here for 30 days.")]));
    }

    #makeGrid() {
        return new Grid({
            label: "Deleted files",
            columns: [
                {key: "name", title: "Name", cell: file => element("div", {class: "names"},
                    element("span", {title: file.path}, file.name),
                    element("small", {}, `${format.date(file.deleted_at)} · ${format.size(file.size)}`))},
                {key: "place", title: "Was in", cell: file => element("span", {}, placeOf(file))},
                {key: "modified", title: "Deleted", cell: file => element("span",
                    {title: format.fullDate(file.deleted_at)}, format.date(file.deleted_at))},
                {key: "size", title: "Size", cell: file => format.size(file.size)},
                {key: "user", title: "Deleted by", cell: file => element("span", {}, file.deleted_by)},
            ],
            picture: file => icon(iconOf(file)),
            onSelect: files => this.#showBar(files),
            onMenu: (files, place) => openMenu(this.#entries(files), place),
            onKey: (event, files) => {
                if (event.key === "Delete" && files.length > 0) this.#deleteForGood(files);
            },
        });
    }

    #entries(files) {
        return [
            {text: "Restore", icon: "restore", run: () => this.#restore(files)},
            {text: "Delete for good", icon: "trash", kind: "danger", run: () => this.#deleteForGood(files)},
        ];
    }

    #showBar(files) {
        this.element.classList.toggle("has-selection", files.length > 0);
        this.#bar.replaceChildren(...selectionBar(files, this.#entries(files),
            {clear: () => this.#grid.clearSelection()}));
    }

    async #restore(files) {
        await this.#actions.restore(files);
        await this.#refresh();
    }

    async #deleteForGood(files) {
        if (!await isCertain(`Delete ${format.items(files)} for good?`)) return;
        await this.#actions.deleteForGood(files);
        await this.#refresh();
    }

    async #emptyAll() {
        if (!await isCertain("Delete everything in the trash for good?")) return;
        try {
            await drive.emptyTrash();
        } catch (error) {
            report(error, "The trash was not emptied");
        }
        await this.#refresh();
    }
}

async function isCertain(question) {
    return await ask(question, element("p", {}, "Nobody can bring it back."), [
        {text: "Cancel", outcome: null},
        {text: "Delete for good", outcome: "delete", kind: "primary danger"},
    ]) === "delete";
}
