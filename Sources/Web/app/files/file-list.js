// The sortable, filterable list of a folder's content.

import {Grid} from "../components/grid.js";
import {openMenu} from "../components/menu.js";
import {element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {linkToPath} from "../core/route.js";
import {downloadAttributes} from "./downloads.js";
import {favoriteMark} from "./favorites.js";
import {viewerOf} from "./file-types.js";
import {changedAt, matching, orders, sorted} from "./sorting.js";
import {thumbnailOf} from "./thumbnails.js";

const orderKey = "holdfast.order";
const tilesKey = "holdfast.tiles";

/** Options: `onSelect`, `onMenu`, `onKey` and `decorate`, as for `Grid`. */
export class FileList {
    grid;
    /** The visible files, in order. */
    shown = [];
    #files = [];
    #text = "";
    #order = readOrder();

    constructor(options) {
        this.grid = new Grid({
            ...options, label: "Files", columns, areTiles: this.areTiles,
            preview: thumbnailOf,
            onSort: key => this.#sortBy(key),
        });
    }

    get areTiles() {
        return localStorage.getItem(tilesKey) === "true";
    }

    showTiles(areTiles) {
        localStorage.setItem(tilesKey, areTiles);
        this.grid.showTiles(areTiles);
    }

    show(files) {
        this.#files = files;
        this.#refresh();
    }

    /** Filters the list by the words of a text. */
    find(text) {
        this.#text = text;
        this.grid.element.scrollTop = 0;
        this.#refresh();
    }

    openSortMenu(place) {
        openMenu(orders.map(({key, title}) => {
            const isCurrent = key === this.#order.key;
            const direction = this.#order.isDescending ? "arrow-down" : "arrow-up";
            return {text: title, icon: isCurrent ? direction : "none", run: () => this.#sortBy(key)};
        }), place, "Sort");
    }

    /** Sizes and dates start descending, and other columns ascending. Sorting again reverses the order. */
    #sortBy(key) {
        const isSame = this.#order.key === key;
        const isDescending = isSame ? !this.#order.isDescending : key === "modified" || key === "size";
        this.#order = {key, isDescending};
        localStorage.setItem(orderKey, JSON.stringify(this.#order));
        this.#refresh();
    }

    #refresh() {
        this.shown = sorted(matching(this.#files, this.#text), this.#order);
        this.grid.show(this.shown);
        this.grid.showOrder(this.#order.key, this.#order.isDescending);
    }
}

const columns = [
    {key: "name", title: "Name", sorts: true, cell: file => [nameCell(file), sharingMarks(file), favoriteMark(file)]},
    {key: "modified", title: "Modified", sorts: true, cell: file => element("span",
        {title: format.fullDate(changedAt(file))}, format.date(changedAt(file)))},
    {key: "size", title: "Size", sorts: true, cell: file => format.size(file.size)},
    {key: "user", title: "Modified by", sorts: true, cell: file => element("span", {}, format.author(file))},
];

/** Links to folders and previewable files open them. Other links download. */
function nameCell(file) {
    const opensInApp = file.kind === "folder" || viewerOf(file) !== null;
    const link = element("a", {
        ...(opensInApp ? {href: linkToPath(file.path)} : downloadAttributes(file)),
        tabindex: -1, draggable: "false", title: file.name,
    }, file.name);
    return element("div", {class: "names"}, link,
        file.locked_by
            ? element("small", {class: "lock"}, `Locked by ${file.locked_by}`)
            : element("small", {}, `${format.date(changedAt(file))} · ${format.size(file.size)}`));
}

function sharingMarks({shared, has_links: hasLinks}) {
    if (!shared && !hasLinks) return null;
    const title = !hasLinks ? "Shared" : shared ? "Shared with users and by link" : "Shared by link";
    return element("span", {class: "marks", role: "img", "aria-label": title, title},
        shared ? icon("users") : null, hasLinks ? icon("link") : null);
}

function readOrder() {
    const fallback = {key: "name", isDescending: false};
    try {
        const order = JSON.parse(localStorage.getItem(orderKey));
        return orders.some(({key}) => key === order?.key) ? order : fallback;
    } catch {
        return fallback;
    }
}
