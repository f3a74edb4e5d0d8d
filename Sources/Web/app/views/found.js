// Files from many folders: those that were stored last, and those that somebody searches.

import {downloadURL, send} from "../core/api.js";
import {element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {placeOf} from "../core/places.js";
import {mayChange} from "../core/roles.js";
import {go, linkTo, linkToPath} from "../core/route.js";
import {FileActions} from "../files/actions.js";
import {entriesFor} from "../files/entries.js";
import {viewerOf} from "../files/kinds.js";
import {changedAt} from "../files/order.js";
import {pictureOf} from "../files/pictures.js";
import {editName} from "../files/rename.js";
import {Grid} from "../parts/grid.js";
import {openMenu} from "../parts/menu.js";
import {selectionBar} from "../parts/selection-bar.js";
import {makeTabs} from "../parts/tabs.js";

/** A search stops after this many results, until the user asks for all. */
const firstResults = 500;
const resultsPerRequest = 500;
const typingPauseMilliseconds = 200;
/** Several changes at once are one reason to look again. */
const changePauseMilliseconds = 500;

class FoundView {
    element;
    grid;
    #actions;
    #user;
    #bar = element("div", {class: "bar"});
    #message = element("div", {class: "message"});
    #ending = new AbortController();

    constructor({feed, user, refresh}, head) {
        this.#actions = new FileActions(feed);
        this.#user = user;
        const {signal} = this.#ending;
        let timer = null;
        feed.addEventListener("changes", () => {
            timer ??= setTimeout(() => {
                timer = null;
                if (!signal.aborted) refresh();
            }, changePauseMilliseconds);
        }, {signal});
        this.grid = new Grid({
            label: "Files",
            columns: [
                {key: "name", title: "Name", cell: makeName},
                {key: "place", title: "Folder", cell: file => element("a",
                    {href: linkToPath(file.path.split("/").slice(0, -1).join("/")), tabindex: -1}, placeOf(file))},
                {key: "modified", title: "Modified", cell: file => element("span",
                    {title: format.fullDate(changedAt(file))}, format.date(changedAt(file)))},
                {key: "size", title: "Size", cell: file => format.size(file.size)},
                {key: "user", title: "Changed by", cell: file => element("span", {}, file.uploaded_by)},
            ],
            picture: pictureOf,
            onSelect: files => this.#showBar(files),
            onMenu: (files, place) => openMenu(this.#entries(files), place),
            onKey: (event, files) => this.#press(event, files),
        });
        this.element = element("div", {class: "view found"},
            element("header", {class: "top"}, head, this.#bar), this.grid.element, this.#message);
    }

    close() {
        this.#ending.abort();
    }

    show(files, {title, text}) {
        this.grid.show(files);
        this.#message.replaceChildren(...(files.length > 0 ? []
            : [icon("search"), element("h2", {}, title), element("p", {}, text)]));
    }

    #showBar(files) {
        this.element.classList.toggle("has-selection", files.length > 0);
        this.#bar.replaceChildren(...selectionBar(files, files.length > 0 ? this.#entries(files) : [],
            {clear: () => this.grid.clearSelection()}));
    }

    #press(event, files) {
        const entry = files.length > 0 && this.#entries(files).find(known => known?.key === event.key);
        if (!entry) return;
        event.preventDefault();
        entry.run();
    }

    #entries(files) {
        const entries = entriesFor(files, {
            role: files.every(mayChange) ? files[0].role : "viewer", actions: this.#actions,
            rename: file => editName(this.grid.rowOf(file), file, name => this.#actions.rename(file, name)),
            share: async file => {
                const {openSharing} = await import("../sharing/dialog.js");
                await openSharing(file, this.#user);
            },
        });
        if (files.length > 1) return entries;
        const show = () => go(linkToPath(files[0].path.split("/").slice(0, -1).join("/")));
        return [{text: "Show in its folder", icon: "folder", isRare: true, run: show}, ...entries];
    }
}

export class RecentView extends FoundView {
    constructor(context) {
        super(context, makeTabs("recent"));
    }

    async open() {
        const {files} = await send("GET", "recent");
        this.show(files, {title: "Nothing here yet", text: "The files that you stored last appear here."});
    }
}

export class SearchView extends FoundView {
    #field;
    #refresh;
    #count = element("p", {class: "finding", role: "status", hidden: true});
    /** The text whose results are on the screen. */
    #shownText = "";
    #wantsAll = false;
    #timer = null;
    #asking = new AbortController();

    constructor(context) {
        const field = element("input", {type: "search", placeholder: "Search all your files",
            "aria-label": "Search all your files", oninput: () => this.#searchSoon()});
        super(context, element("label", {class: "search whole"}, icon("search"), field));
        this.#field = field;
        this.#refresh = context.refresh;
        this.grid.element.before(this.#count);
    }

    async open([text = ""]) {
        const isTyping = this.#timer !== null;
        if (!isTyping && this.#field.value.trim() !== text) this.#field.value = text;
        if (document.activeElement === document.body) this.#field.focus();
        await this.#search(text);
    }

    close() {
        super.close();
        clearTimeout(this.#timer);
        this.#asking.abort();
    }

    /** The URL has the text, so that the way back leads here. */
    #searchSoon() {
        clearTimeout(this.#timer);
        this.#timer = setTimeout(() => {
            this.#timer = null;
            const text = this.#field.value.trim();
            go(linkTo("search", ...(text ? [text] : [])), {replace: true});
        }, typingPauseMilliseconds);
    }

    async #search(text) {
        this.#asking.abort();
        this.#asking = new AbortController();
        const {signal} = this.#asking;
        const isRepeated = text === this.#shownText;
        if (!isRepeated) this.#wantsAll = false;
        if (text === "") {
            this.#shownText = text;
            this.#count.hidden = true;
            this.show([], {title: "What do you look for?", text: "Type a part of a name."});
            return;
        }
        const found = [];
        for (let cursor, isDone = false; !isDone;) {
            const query = {q: text, limit: resultsPerRequest, cursor};
            const page = await send("GET", "search", {query, signal}).catch(error => {
                if (signal.aborted) return null;
                throw error;
            });
            if (page === null) return;
            found.push(...page.files);
            cursor = page.next_cursor;
            isDone = !cursor || (!this.#wantsAll && found.length >= firstResults);
            // A list that shrinks for a moment loses its selection and its scroll position.
            if (isDone || !isRepeated) this.#showResults(text, [...found], {isDone, hasMore: Boolean(cursor)});
        }
    }

    #showResults(text, files, {isDone, hasMore}) {
        this.#shownText = text;
        this.show(files, isDone ? {title: "Nothing found", text: `No name in your files has “${text}”.`}
            : {title: "Searching…", text: ""});
        const results = format.count(files.length, "result");
        this.#count.hidden = files.length === 0;
        if (isDone && hasMore) {
            this.#count.replaceChildren(`The first ${results}.`,
                element("button", {class: "button link", type: "button", onclick: () => this.#showAll()}, "Show all"));
        } else {
            this.#count.textContent = isDone ? results : `${results} so far`;
        }
    }

    #showAll() {
        this.#wantsAll = true;
        this.#count.textContent = "Searching…";
        this.grid.element.focus();
        this.#refresh();
    }
}

function makeName(file) {
    const isPlace = file.kind === "folder" || viewerOf(file) !== null;
    return element("div", {class: "names"}, element("a", {
        href: isPlace ? linkToPath(file.path) : downloadURL(file), download: isPlace ? null : file.name,
        tabindex: -1, draggable: "false", title: file.path,
    }, file.name), element("small", {}, `${placeOf(file)} · ${format.date(changedAt(file))}`));
}
