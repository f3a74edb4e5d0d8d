// Views that list files from many folders: search results, recent files and favorites.

import {send, sleep} from "../api/client.js";
import {select} from "../components/form.js";
import {openMenu} from "../components/menu.js";
import {SearchableList} from "../components/searchable-list.js";
import {selectionBar} from "../components/selection-bar.js";
import {tabs} from "../components/tabs.js";
import {element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {locationOf, titleOfRoot} from "../core/locations.js";
import {canEdit} from "../core/roles.js";
import {navigate, linkTo, linkToPath} from "../core/route.js";
import {FileActions} from "../files/actions.js";
import {authorOf, dateCell, isByOthers, nameCell} from "../files/cells.js";
import {DetailsPanel} from "../files/details-panel.js";
import {favoriteEvents, loadFavorites} from "../files/favorites.js";
import {ListViewer} from "../files/list-viewer.js";
import {menuItems} from "../files/menu-items.js";
import {editName} from "../files/rename.js";
import {changedAt} from "../files/sorting.js";
import {thumbnailOf} from "../files/thumbnails.js";
import {openShareDialog, sharingEvents} from "../sharing/dialog.js";

/** "Show more" multiplies it by ten. */
const initialResultLimit = 200;
const maxResultsPerRequest = 1_000;
/** The server reads a file for each snippet. So these shares of the limit bound them, and the pages without names. */
const contentShares = {snippets: 1 / 4, pages: 1 / 40};
/** How often to ask again while the server is indexing a drive, and the pause before that. */
const indexingRetries = {count: 30, delayMilliseconds: 300};
const typingDebounceMilliseconds = 200;
/** Coalesces bursts of changes into one refresh. */
const refreshDelayMilliseconds = 500;

const types = [
    {key: "any", title: "Any type"}, {key: "folder", title: "Folders"}, {key: "document", title: "Documents"},
    {key: "pdf", title: "PDFs"}, {key: "spreadsheet", title: "Spreadsheets"},
    {key: "presentation", title: "Presentations"}, {key: "image", title: "Images"}, {key: "video", title: "Videos"},
    {key: "audio", title: "Audio"}, {key: "archive", title: "Archives"},
];

/** `range(year, month, day)` gets today's date, and returns the first day and the day after the last. */
const periods = [
    {key: "any", title: "Any time", range: () => []},
    {key: "today", title: "Today", range: (year, month, day) => [new Date(year, month, day)]},
    {key: "week", title: "Last 7 days", range: (year, month, day) => [new Date(year, month, day - 7)]},
    {key: "month", title: "Last 30 days", range: (year, month, day) => [new Date(year, month, day - 30)]},
    {key: "year", title: "This year", range: year => [new Date(year, 0)]},
    {key: "last-year", title: "Last year", range: year => [new Date(year - 1, 0), new Date(year, 0)]},
    {key: "older", title: "Older", range: year => [undefined, new Date(year - 1, 0)]},
];

class ResultsView {
    element;
    /** @type {SearchableList<Item>} */
    list;
    /** @type {import("../components/grid.js").Grid<Item>} */
    grid;
    /** Above the list, for what it is missing. */
    status = element("p", {class: "search-status", role: "status"});
    #actions;
    #user;
    #details;
    /** @type {ListViewer} */
    #viewer;
    #bar = element("div", {class: "bar"});
    #message = element("div", {class: "message"});
    #lifetime = new AbortController();
    #request = new AbortController();

    /**
     * @param {Context} context
     * @param head
     * @param {{dateOf?: (file: Item) => string, sorts?: boolean}} options `dateOf` returns the date to show for a file,
     *     and `sorts` says whether the user may choose the order
     */
    constructor({feed, user, refresh}, head, {dateOf = changedAt, sorts = true} = {}) {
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
        favoriteEvents.addEventListener("change", refresh, {signal});
        this.list = new SearchableList({
            label: "Files", onShow: () => this.#viewer.update(),
            columns: [
                {key: "name", title: "Name", sorts,
                    /** @param {Item} file */
                    cell: file => nameCell(file, [element("span", {dir: "auto"}, locationOf(file)), ` · ${format.date(dateOf(file))}`])},
                {key: "place", title: "Location", sorts: sorts && (file => locationOf(file)),
                    /** @param {Item} file */
                    cell: file => element("a", {href: linkToFolderOf(file), tabindex: -1, title: locationOf(file)}, locationOf(file))},
                {key: "user", title: "Modified by", sorts, cell: file => authorOf(file, "small")},
                {key: "modified", title: "Modified", sorts: sorts && dateOf, cell: file => dateCell(dateOf(file))},
                {key: "size", title: "Size", sorts, cell: file => format.size(file.size)},
            ],
            preview: thumbnailOf,
            onSelect: files => this.#showBar(files),
            onMenu: (files, place) => openMenu(this.#menuItems(files), place),
            onKey: (event, files) => this.#handleKey(event, files),
        });
        this.grid = this.list.grid;
        this.#viewer = new ListViewer(this.list, {user, actions: this.#actions, signal});
        this.#details = new DetailsPanel(
            {grid: this.grid, actions: this.#actions, signal, share: file => openShareDialog(file, user)});
        sharingEvents.addEventListener("change", () => this.#details.refresh(0), {signal});
        this.element = element("div", {class: "view results"},
            element("header", {class: "top"}, head, element("div", {class: "tools"}, this.#details.toggle)),
            this.status, this.list.status,
            element("div", {class: "pane"}, this.grid.element, this.#message), this.#bar, this.#details.element);
    }

    close() {
        this.#lifetime.abort();
        this.#request.abort();
    }

    /** Cancels the previous load, and runs `load(signal)`. */
    async load(load) {
        this.#request.abort();
        const {signal} = this.#request = new AbortController();
        try {
            await load(signal);
        } catch (error) {
            if (!signal.aborted) throw error;
        }
    }

    /** Gets up to `limit` results. While a drive is being indexed, it shows the others' and asks again. */
    search(query, limit, onResults) {
        return this.load(async signal => {
            for (let tries = 1; ; tries += 1) {
                const results = await findFiles(query, limit, signal, () => {
                    this.status.textContent = "The server is busy. Retrying…";
                    this.#message.replaceChildren();
                });
                // The drives then count as unavailable.
                if (tries === indexingRetries.count) results.indexing = [];
                onResults(results);
                if (results.indexing.length === 0) return;
                await sleep(indexingRetries.delayMilliseconds);
            }
        });
    }

    /**
     * @param {{files: Item[], unavailable?: string[], indexing?: string[]}} options
     * @param summary the content of the status line
     */
    show({files, unavailable = [], indexing = []}, {icon: iconName, title, text}, ...summary) {
        this.grid.element.classList.toggle("has-authors", files.some(isByOthers));
        this.grid.element.classList.toggle("has-snippets", files.some(file => file.snippet));
        this.list.show(files);
        const names = drives => drives.map(drive => `“${titleOfRoot(drive)}”`).join(", ");
        const missing = unavailable.filter(drive => !indexing.includes(drive));
        this.status.replaceChildren(...summary, summary.some(Boolean) && indexing.length + missing.length > 0 ? " ·" : "",
            indexing.length > 0 ? ` Still searching ${names(indexing)}…` : "",
            missing.length > 0 ? element("strong", {}, ` Couldn’t include ${names(missing)}. Try again later.`) : "");
        this.#message.replaceChildren(...(files.length > 0 || indexing.length + missing.length > 0 ? []
            : [icon(iconName), element("h2", {}, title), element("p", {}, text)]));
    }

    /** @param {Item[]} files */
    #showBar(files) {
        this.#details.update();
        this.#bar.replaceChildren(...selectionBar(files, files.length > 0 ? this.#menuItems(files) : [],
            {clear: () => this.grid.clearSelection()}));
    }

    /** @param {Item[]} files */
    #handleKey(event, files) {
        const entry = files.length > 0 && this.#menuItems(files).find(known => known?.key === event.key);
        if (!entry) return;
        event.preventDefault();
        entry.run();
    }

    /** @param {Item[]} files */
    #menuItems(files) {
        const entries = menuItems(files, {
            role: files.every(canEdit) ? files[0].role : "viewer", actions: this.#actions,
            rename: file => editName(this.grid.rowOf(file), file, name => this.#actions.rename(file, name)),
            share: file => openShareDialog(file, this.#user), showDetails: file => this.#details.open(file),
        });
        if (files.length > 1) return entries;
        const show = () => navigate(linkToFolderOf(files[0]));
        return [{text: "Show in folder", icon: "folder", isMenuOnly: true, run: show}, ...entries];
    }
}

export class RecentView extends ResultsView {
    searchTarget = this.list;

    constructor(context) {
        super(context, tabs("recent"), {dateOf: file => file.updated_at});
    }

    open() {
        return this.search({type: "file", order: "updated"}, initialResultLimit, results => this.show(results,
            {icon: "clock", title: "No recent files", text: "Files that you or others add or edit appear here."}));
    }
}

export class FavoritesView extends ResultsView {
    searchTarget = this.list;

    constructor(context) {
        super(context, element("h1", {}, "Starred"));
    }

    open() {
        return this.load(async signal => this.show(await loadFavorites({signal}),
            {icon: "star", title: "Nothing starred yet", text: "Choose “Star” in the menu of a file or folder."}));
    }
}

/** Its route is `search/TEXT`, or `search/TYPE/PERIOD/TEXT` with filters. */
export class SearchView extends ResultsView {
    #box;
    #type = select(types, "any", {"aria-label": "Type", onchange: () => this.submitSearch()});
    #period = select(periods, "any", {"aria-label": "Modified", onchange: () => this.submitSearch()});
    #gaps = element("p", {class: "search-status", "aria-live": "polite"});
    #refresh;
    /** The route whose results are shown. */
    #route = null;
    #limit = initialResultLimit;
    /** @type {number | null} */
    #timer = null;

    constructor(context) {
        // Sorting the first results would hide that larger or newer files follow.
        super(context, element("h1", {}, "Search"), {sorts: false});
        this.#box = context.search;
        this.#refresh = context.refresh;
        this.status.before(element("div", {class: "filters"}, this.#type, this.#period));
        this.status.after(this.#gaps);
    }

    async open(names) {
        const [typeKey, periodKey, text = ""] = names.length > 1 ? names : ["any", "any", ...names];
        const type = types.find(({key}) => key === typeKey) ?? types[0];
        const period = periods.find(({key}) => key === periodKey) ?? periods[0];
        this.#type.value = type.key;
        this.#period.value = period.key;
        const isTyping = this.#timer !== null;
        if (!isTyping && this.#box.text.trim() !== text) this.#box.text = text;
        if (document.activeElement === document.body) this.#box.focus();
        if (this.#route !== names.join("/")) {
            this.#route = names.join("/");
            this.#limit = initialResultLimit;
            this.grid.element.scrollTop = 0;
        }
        if (names.length === 0) {
            this.#gaps.textContent = "";
            return this.load(() => this.show({files: []}, {icon: "search", title: "Search all files",
                text: "Find your own files, those shared with you, and those in team drives by name, path or content."}));
        }
        const now = new Date();
        const [after, before] = period.range(now.getFullYear(), now.getMonth(), now.getDate());
        const query = {q: text, content: text === "" ? null : true, type: type === types[0] ? null : type.key,
            after: after?.toISOString(), before: before?.toISOString()};
        if (this.status.textContent === "") this.status.textContent = "Searching…";
        await this.search(query, this.#limit, results => {
            this.#gaps.textContent = describeGaps(results.content);
            const title = results.next_cursor ? "No results so far" : "No results";
            this.show(results, {icon: "search", title, text: "Try other words, or fewer filters. Search for deleted files in Trash."},
                ...this.#summary(results));
        });
    }

    close() {
        super.close();
        clearTimeout(this.#timer);
    }

    /** `total` counts only the matching names. */
    #summary({files, total, next_cursor: cursor}) {
        const more = text => element("button", {class: "button link", type: "button", onclick: () => this.#showMore()}, text);
        if (!cursor) return files.length === 0 ? [] : [format.count(files.length, "result")];
        return files.length < total
            ? [`Showing ${format.number(files.length)} of ${format.count(total, "result")}.`, more("Show more")]
            : [`${format.count(files.length, "result")} so far.`, more("Search further")];
    }

    #showMore() {
        this.#limit *= 10;
        this.status.textContent = "Searching…";
        this.grid.element.focus();
        this.#refresh();
    }

    leaveSearch() {
        this.grid.element.focus();
    }

    find() {
        clearTimeout(this.#timer);
        this.#timer = setTimeout(() => this.submitSearch(), typingDebounceMilliseconds);
    }

    /** Puts the search into the URL, so that the Back button returns to it. */
    submitSearch() {
        clearTimeout(this.#timer);
        this.#timer = null;
        const filters = [this.#type.value, this.#period.value];
        const names = [...(filters.every(key => key === "any") ? [] : filters), this.#box.text.trim()];
        navigate(linkTo("search", ...names.filter(name => name !== "")), {replace: true});
    }
}

/** Returns the last page's response, with the files of all pages. */
async function findFiles(query, limit, signal, onBusy) {
    // A file that changes between two pages can be on both.
    const files = new Map();
    /** @type {Reply<"search"> | undefined} */
    let page;
    let gaps = null;
    let content;
    const left = {snippets: limit * contentShares.snippets, pages: limit * contentShares.pages};
    do {
        page = await send("GET", "search", {signal, onBusy, isPaged: true,
            query: {...query, limit: Math.min(limit - files.size, maxResultsPerRequest), cursor: page?.next_cursor}});
        for (const file of page.files) files.set(file.id, file);
        if (page.unavailable.length > 0) gaps ??= {unavailable: page.unavailable, indexing: page.indexing};
        content ??= page.content;
        if (content && page.content?.limited) content.limited = true;
        left.snippets -= page.files.filter(file => file.snippet).length;
        if (page.files.every(file => file.snippet)) left.pages -= 1;
    } while (page.next_cursor && files.size < limit && left.snippets > 0 && left.pages > 0);
    return {...page, ...gaps, content, files: [...files.values()]};
}

/** Says which contents a search didn't cover. */
function describeGaps(content) {
    if (!content) return "";
    if (!content.searched) return "Only names were searched. Search in contents is off.";
    return [
        content.unindexed > 0 && `${format.count(content.unindexed, "file isn’t", "files aren’t")} indexed yet.`,
        content.truncated > 0 && `Only the beginning of ${format.count(content.truncated, "long file")} was searched.`,
        content.limited && "The contents of some files couldn’t be searched.",
    ].filter(Boolean).join(" ");
}

/**
 * The user can't see the folder of an item that is shared by itself.
 *
 * @param {Item} file
 */
function linkToFolderOf({path}) {
    return path.includes("/") ? linkToPath(path.slice(0, path.lastIndexOf("/"))) : linkTo("shared");
}
