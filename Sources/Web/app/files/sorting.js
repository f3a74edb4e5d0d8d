// Sorts and filters the items of a folder.

import {compare, nameOrder} from "./collation.js";
import {foldName} from "./names.js";

/** Sort keys by column. */
const keys = {
    name: () => 0,
    /** @param {Item} file */
    size: file => Number(file.size),
    modified: changedAt,
    /** @param {Item} file */
    user: file => file.sent_by ?? file.uploaded_by,
};

export const orders = [
    {key: "name", title: "name"},
    {key: "modified", title: "date"},
    {key: "size", title: "size"},
    {key: "user", title: "last editor"},
];

/** @typedef {{key: string, isDescending: boolean}} Order */

/**
 * The order after a click on a column. Sizes and dates start descending, and a second click reverses the order.
 *
 * @param {Order | undefined} order
 * @param {string} key
 * @returns {Order}
 */
export function nextOrder(order, key) {
    return {key, isDescending: order?.key === key ? !order.isDescending : key === "modified" || key === "size"};
}

/**
 * When sorting by name, folders come first in both directions. Other orders break ties by name.
 *
 * @template {Sortable} T
 * @param {T[]} files
 * @param {Order} order
 * @param {(file: T) => string | number} keyOf
 * @returns {T[]}
 */
export function sorted(files, {key, isDescending}, keyOf = keys[key]) {
    const sign = isDescending ? -1 : 1;
    const nameSign = key === "name" ? sign : 1;
    const names = nameOrder(files);
    const entries = files.map(file => ({
        file, key: keyOf(file), name: names.keyOf(file.name ?? ""),
        rank: key === "name" && file.kind === "folder" ? 0 : 1,
    }));
    entries.sort((one, two) => one.rank - two.rank || sign * compare(one.key, two.key)
        || nameSign * names.compare(one.name, two.name));
    return entries.map(({file}) => file);
}

/**
 * Returns the files whose names, or else `textOf`, contain every word of the text.
 *
 * @template {Sortable} T
 * @param {T[]} files
 * @param {string} text
 * @param {(file: T) => string} textOf
 */
export function matching(files, text, textOf = file => file.name ?? "") {
    const words = withoutAccents(text).split(/\s+/).filter(word => word !== "");
    if (words.length === 0) return files;
    return files.filter(file => {
        const name = withoutAccents(textOf(file));
        return words.every(word => name.includes(word));
    });
}

function withoutAccents(text) {
    return foldName(text).normalize("NFKD").replace(/[\u0300-\u036f]/g, "");
}

/**
 * The client's modification time if known, and otherwise the server's.
 *
 * @param {Item} file
 */
export function changedAt(file) {
    return file.modified_at ?? file.updated_at;
}
