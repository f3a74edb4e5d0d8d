// Views that list files from many folders: recent files and search results.

import {send} from "../api/client.js";
import {Grid} from "../components/grid.js";
import {openMenu} from "../components/menu.js";
import {selectionBar} from "../components/selection-bar.js";
import {tabs} from "../components/tabs.js";
import {element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {locationOf} from "../core/locations.js";
import {canEdit} from "../core/roles.js";
import {navigate, linkTo, linkToPath} from "../core/route.js";
import {downloadAttributes} from "../files/downloads.js";
import {FileActions} from "../files/actions.js";
import {viewerOf} from "../files/file-types.js";
import {menuItems} from "../files/menu-items.js";
import {editName} from "../files/rename.js";
import {changedAt} from "../files/sorting.js";
import {thumbnailOf} from "../files/thumbnails.js";
import {openShareDialog} from "../sharing/dialog.js";

/** A search stops after this many results, until the user chooses "Show all". */
const initialResultLimit = 500;
const resultsPerRequest = 500;
const typingDebounceMilliseconds = 200;
/** Coalesces bursts of changes into one refresh. */
const refreshDelayMilliseconds = 500;

class ResultsView {
    element;
    grid;
    #actions;
    #user;
    #bar = element("div", {class: "bar"});
    #message = element("div", {class: "message"});
    #lifetime = new AbortController();

    constructor({feed, user, refresh}, head) {
        this.#actions = new FileActions(feed);
        this.#user = user;
        const {signal} = this.#lifetime;
        let timer = null;
        feed.addEventListener("changes", () => {
            timer ??= setTimeout(() => {
                timer = null;
                if (!signal.aborted) refresh();
            }, refreshDelayMilliseconds);
        }, {signal});
        this.grid = new Grid({
            label: "Files",
            columns: [
                {key: "name", title: "Name", cell: nameCell},
                {key: "place", title: "Location", cell: file => element("a",
                    {href: linkToPath(file.path.split("/").slice(0, -1).join("/")), tabindex: -1}, locationOf(file))},
                {key: "modified", title: "Modified", cell: file => element("span",
                    {title: format.fullDate(changedAt(file))}, format.date(changedAt(file)))},
                {key: "size", title: "Size", cell: file => format.size(file.size)},
                {key: "user", title: "Modified by", cell: file => element("span", {}, file.uploaded_by)},
            ],
            preview: thumbnailOf,
            onSelect: files => this.#showBar(files),
            onMenu: (files, place) => openMenu(this.#menuItems(files), place),
            onKey: (event, files) => this.#handleKey(event, files),
        });
        this.element = element("div", {class: "view results"},
            element("header", {class: "top"}, head, this.#bar), this.grid.element, this.#message);
    }

    close() {
        this.#lifetime.abort();
    }

    show(files, {title, text}) {
        this.grid.show(files);
        this.#message.replaceChildren(...(files.length > 0 ? []
            : [icon("search"), element("h2", {}, title), element("p", {}, text)]));
    }

    #showBar(files) {
        this.element.classList.toggle("has-selection", files.length > 0);
        this.#bar.replaceChildren(...selectionBar(files, files.length > 0 ? this.#menuItems(files) : [],
            {clear: () => this.grid.clearSelection()}));
    }

    #handleKey(event, files) {
        const entry = files.length > 0 && this.#menuItems(files).find(known => known?.key === event.key);
        if (!entry) return;
        event.preventDefault();
        entry.run();
    }

    #menuItems(files) {
        const entries = menuItems(files, {
            role: files.every(canEdit) ? files[0].role : "viewer", actions: this.#actions,
            rename: file => editName(this.grid.rowOf(file), file, name => this.#actions.rename(file, name)),
            share: file => openShareDialog(file, this.#user),
        });
        if (files.length > 1) return entries;
        const show = () => navigate(linkToPath(files[0].path.split("/").slice(0, -1).join("/")));
        return [{text: "Show in folder", icon: "folder", isMenuOnly: true, run: show}, ...entries];
    }
}

export class RecentView extends ResultsView {
    constructor(context) {
        super(context, tabs("recent"));
    }

    async open() {
        const {files} = await send("GET", "recent");
        this.show(files, {title: "No recent files", text: "Files that you add or edit appear here."});
    }
}

export class SearchView extends ResultsView {
    #field;
    #refresh;
    #count = element("p", {class: "search-status", role: "status", hidden: true});
    /** The query whose results are shown. */
    #shownText = "";
    #wantsAll = false;
    #timer = null;
    #request = new AbortController();

    constructor(context) {
        const field = element("input", {type: "search", placeholder: "Search all files",
            "aria-label": "Search all files", oninput: () => this.#searchSoon()});
        super(context, element("label", {class: "search wide"}, icon("search"), field));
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
        this.#request.abort();
    }

    /** Puts the query into the URL, so that the Back button returns to it. */
    #searchSoon() {
        clearTimeout(this.#timer);
        this.#timer = setTimeout(() => {
            this.#timer = null;
            const text = this.#field.value.trim();
            navigate(linkTo("search", ...(text ? [text] : [])), {replace: true});
        }, typingDebounceMilliseconds);
    }

    async #search(text) {
        this.#request.abort();
        this.#request = new AbortController();
        const {signal} = this.#request;
        const isRepeated = text === this.#shownText;
        if (!isRepeated) this.#wantsAll = false;
        if (text === "") {
            this.#shownText = text;
            this.#count.hidden = true;
            this.show([], {title: "Search your files", text: "Enter part of a file or folder name."});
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
            isDone = !cursor || (!this.#wantsAll && found.length >= initialResultLimit);
            // Don't show partial results on a refresh, because a shrinking list loses its selection and scroll
            // position.
            if (isDone || !isRepeated) this.#showResults(text, [...found], {isDone, hasMore: Boolean(cursor)});
        }
    }

    #showResults(text, files, {isDone, hasMore}) {
        this.#shownText = text;
        this.show(files, isDone ? {title: "No results", text: `No files or folders match “${text}”.`}
            : {title: "Searching…", text: ""});
        const results = format.count(files.length, "result");
        this.#count.hidden = files.length === 0;
        if (isDone && hasMore) {
            this.#count.replaceChildren(`Showing the first ${results}.`,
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

function nameCell(file) {
    const opensInApp = file.kind === "folder" || viewerOf(file) !== null;
    return element("div", {class: "names"}, element("a", {
        ...(opensInApp ? {href: linkToPath(file.path)} : downloadAttributes(file)),
        tabindex: -1, draggable: "false", title: file.path,
    }, file.name), element("small", {}, `${locationOf(file)} · ${format.date(changedAt(file))}`));
}
