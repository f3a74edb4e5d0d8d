// The sortable, filterable list of a folder's content.

import {firstPageSize} from "../api/queries.js";
import {Grid} from "../components/grid.js";
import * as format from "../core/format.js";
import {authorOf, dateCell, isByOthers, nameCell} from "./cells.js";
import {arePhotos} from "./file-types.js";
import {changedAt, matching, nextOrder, orders, sorted} from "./sorting.js";
import {thumbnailOf} from "./thumbnails.js";

const orderKey = "holdfast.order";
/** The user's choice of layout is stored separately for folders of photos and for other folders. */
const tilesKeys = {photos: "holdfast.photo-tiles", other: "holdfast.tiles"};

/** Options: `onSelect`, `onMenu`, `onKey` and `decorate`, as for `Grid`. */
export class FileList {
    /** @type {Grid<Item>} */
    grid;
    /** The visible files, in order. */
    shown = [];
    #files = [];
    #text = "";
    #order = readOrder();

    constructor(options) {
        this.grid = new Grid({
            ...options, label: "Files", columns, preview: thumbnailOf,
            onSort: key => this.#sortBy(key),
        });
    }

    /** Whether to show who modified each item, even if it was always the user. */
    set isShared(isShared) {
        this.grid.element.classList.toggle("is-shared", isShared);
    }

    /**
     * Empties the list, and picks the layout for another folder's files. Later changes don't switch it.
     *
     * @param {Item[]} files
     */
    reset(files) {
        const key = tilesKeyOf(files);
        const choice = localStorage.getItem(key);
        this.show([]);
        this.grid.showTiles(choice ? choice === "true" : key === tilesKeys.photos);
    }

    /** @param {Item[]} files */
    show(files) {
        this.grid.element.classList.toggle("has-authors", files.some(isByOthers));
        this.#files = files;
        this.#refresh();
    }

    /** Filters the list by the words of a text. */
    find(text) {
        this.#text = text;
        this.grid.element.scrollTop = 0;
        this.#refresh();
    }

    /** The layouts and the orders. */
    get menuItems() {
        const direction = this.#order.isDescending ? "arrow-down" : "arrow-up";
        const layout = (text, areTiles) => ({text, icon: areTiles === this.grid.areTiles ? "check" : "none", run: () => {
            localStorage.setItem(tilesKeyOf(this.#files), areTiles);
            this.grid.showTiles(areTiles);
        }});
        return [layout("List", false), layout("Grid", true), null, ...orders.map(({key, title}) => ({
            text: `Sort by ${title}`, icon: key === this.#order.key ? direction : "none", run: () => this.#sortBy(key),
        }))];
    }

    #sortBy(key) {
        this.#order = nextOrder(this.#order, key);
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
    {key: "name", title: "Name", sorts: true,
        /** @param {Item} file */
        cell: file => nameCell(file, [dateCell(changedAt(file)), ` · ${format.size(file.size)}`])},
    {key: "user", title: "Modified by", sorts: true, cell: file => authorOf(file, "small")},
    {key: "modified", title: "Modified", sorts: true, cell: file => dateCell(changedAt(file))},
    {key: "size", title: "Size", sorts: true, cell: file => format.size(file.size)},
];

/**
 * Only the first page is known when a folder opens.
 *
 * @param {Item[]} files
 */
function tilesKeyOf(files) {
    return arePhotos(files.slice(0, firstPageSize)) ? tilesKeys.photos : tilesKeys.other;
}

function readOrder() {
    const fallback = {key: "name", isDescending: false};
    try {
        const order = JSON.parse(localStorage.getItem(orderKey) ?? "null");
        return orders.some(({key}) => key === order?.key) ? order : fallback;
    } catch {
        return fallback;
    }
}
