// The parts that the Storage and Usage views share.

import {save} from "../api/edges.js";
import {queryString} from "../api/queries.js";
import {button, element} from "../core/dom.js";
import * as format from "../core/format.js";
import {PagedList} from "./paged-list.js";
import {showError} from "./toasts.js";

export const periods = {30: "30 days", 90: "90 days", 366: "1 year"};
/** The rows that a list shows at first, and that "Show more" adds. */
export const rowsPerPage = 10;

/** What is stored, by its member in the API's documents. */
const storageParts = /** @type {const} */ ([["file_bytes", "files", "Files"], ["bucket_bytes", "buckets", "Buckets"],
    ["version_bytes", "versions", "Previous versions"], ["trash_bytes", "trash", "Trash"]]);

/**
 * The series of a `DayChart`. Most users have no buckets.
 *
 * @param {API.UsageDay[]} days
 */
export function storageSeries(days) {
    return storageParts.map(([member, key, title]) => ({key, title, values: days.map(day => Number(day[member]))}))
        .filter(({key, values}) => key !== "buckets" || values.some(Boolean));
}

/** @param {Pick<API.UsageDay, typeof storageParts[number][0]>} stored */
export function storedBytes(stored) {
    return storageParts.reduce((sum, [member]) => sum + Number(stored[member]), 0);
}

/**
 * A card with a button that downloads its report.
 *
 * @param {string} title
 * @param {() => [string, object]} source the path and the query of the report that the card shows now
 * @param {...Child} content
 */
export function reportCard(title, source, ...content) {
    const download = () => {
        const [path, query] = source();
        save(`/v1/${path}${queryString({...query, format: "csv"})}`, "");
    };
    return element("section", {class: "card", "aria-label": title},
        element("div", {class: "card-head"}, element("h2", {}, title),
            button("CSV", download, {icon: "download", kind: "quiet", "aria-label": `Download “${title}” as CSV`})),
        content);
}

/** A row of buttons of which one is pressed. */
export class Choice {
    element;
    value;

    /** @param {string} label @param {Record<string, string>} titles @param {() => Promise<unknown>} onChange */
    constructor(label, titles, onChange, value = Object.keys(titles)[0]) {
        this.element = element("div", {class: "choice", role: "group", "aria-label": label},
            Object.entries(titles).map(([key, title]) => button(title, () => {
                this.set(key);
                onChange().catch(showError);
            }, {kind: "quiet", value: key})));
        this.set(value);
    }

    set(value) {
        this.value = value;
        for (const choice of this.element.querySelectorAll("button")) choice.ariaPressed = String(choice.value === value);
    }
}

/**
 * A list that the server sends in pages.
 *
 * @param read `read(cursor)` resolves to `{items, next_cursor}`
 * @param rowOf `rowOf(item, items)` returns an item's `li`
 * @param {() => string} emptyText
 */
export function reportList(read, rowOf, emptyText) {
    const list = element("div");
    let shown = "";
    const pages = new PagedList({read, show: items => {
        // Rebuilding the rows would take the focus from them.
        const content = JSON.stringify([items, emptyText()]);
        if (content === shown) return;
        shown = content;
        list.replaceChildren(items.length === 0 ? element("p", {class: "nothing"}, emptyText())
            : element("ul", {class: "plain-list"}, items.map(item => rowOf(item, items))));
    }});
    return {pages, element: element("div", {}, list, pages.more)};
}

/**
 * A bar that is `total` long. Screen readers skip it, so put the numbers beside it.
 *
 * @param {{key: string, bytes: API.Size}[]} parts
 * @param {API.Size} total
 */
export function bar(parts, total) {
    const shown = parts.filter(({bytes}) => Number(bytes) > 0);
    return element("div", {class: "parts", "aria-hidden": "true"}, shown.map(({key, bytes}) => {
        const piece = element("span", {class: `tone-${key}`});
        piece.style.width = `${Number(bytes) / Math.max(Number(total), 1) * 100}%`;
        return piece;
    }));
}

/**
 * The legend of a `bar`, with sizes.
 *
 * @param {{key: string, title: string, bytes: API.Size}[]} parts
 */
export function legend(parts) {
    return element("ul", {class: "key"}, parts.map(({key, title, bytes}) =>
        element("li", {class: `tone-${key}`}, title, " ", element("b", {}, format.size(bytes)))));
}

export function countingNote() {
    return element("p", {class: "hint wide", role: "status", hidden: true},
        "Older files are still being counted, so some numbers are too low for now.");
}
