// The list of what is in a folder: sorted, searched, and with names that lead somewhere.

import {downloadURL} from "../core/api.js";
import {element} from "../core/dom.js";
import * as format from "../core/format.js";
import {linkToPath} from "../core/route.js";
import {Grid} from "../parts/grid.js";
import {openMenu} from "../parts/menu.js";
import {viewerOf} from "./kinds.js";
import {changedAt, matching, orders, sorted} from "./order.js";
import {pictureOf} from "./pictures.js";

const orderKey = "holdfast.order";
const tilesKey = "holdfast.tiles";

/** Options: `onSelect`, `onMenu`, `onKey` and `decorate`, as for `Grid`. */
export class FileList {
    grid;
    /** What is shown, in its order. */
    shown = [];
    #files = [];
    #text = "";
    #order = readOrder();

    constructor(options) {
        this.grid = new Grid({
            ...options, label: "Files", columns, areTiles: this.areTiles,
            picture: pictureOf,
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

    /** Shows only the files whose names have the words of a text. */
    find(text) {
        this.#text = text;
        this.grid.element.scrollTop = 0;
        this.#refresh();
    }

    openOrders(place) {
        openMenu(orders.map(({key, title}) => {
            const isCurrent = key === this.#order.key;
            const direction = this.#order.isDescending ? "arrow-down" : "arrow-up";
            return {text: title, icon: isCurrent ? direction : "none", run: () => this.#sortBy(key)};
        }), place, "Sort");
    }

    /** Names begin with A; the newest and the largest come first. The second time it is the other way. */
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
    {key: "name", title: "Name", sorts: true, cell: makeName},
    {key: "modified", title: "Modified", sorts: true, cell: file => element("span",
        {title: format.fullDate(changedAt(file))}, format.date(changedAt(file)))},
    {key: "size", title: "Size", sorts: true, cell: file => format.size(file.size)},
    {key: "user", title: "Changed by", sorts: true, cell: file => element("span", {}, file.uploaded_by)},
];

/** Folders and what the page can show are places. Other files are downloaded. */
function makeName(file) {
    const isPlace = file.kind === "folder" || viewerOf(file) !== null;
    const link = element("a", {
        href: isPlace ? linkToPath(file.path) : downloadURL(file),
        download: isPlace ? null : file.name, tabindex: -1, draggable: "false", title: file.name,
    }, file.name);
    return element("div", {class: "names"}, link,
        element("small", {}, `${format.date(changedAt(file))} · ${format.size(file.size)}`));
}

function readOrder() {
    const usual = {key: "name", isDescending: false};
    try {
        const order = JSON.parse(localStorage.getItem(orderKey));
        return orders.some(({key}) => key === order?.key) ? order : usual;
    } catch {
        return usual;
    }
}
