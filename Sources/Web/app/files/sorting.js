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

/**
 * When sorting by name, folders come first in both directions. Other orders break ties by name.
 *
 * @template {Pick<Item, "id" | "name" | "size" | "modified_at"> & {kind: string}} T
 * @param {T[]} files
 * @returns {T[]}
 */
export function sorted(files, {key, isDescending}) {
    const sign = isDescending ? -1 : 1;
    const nameSign = key === "name" ? sign : 1;
    const names = nameOrder(files);
    const entries = files.map(file => ({
        file, key: keys[key](file), name: names.keyOf(file.name),
        rank: key === "name" && file.kind === "folder" ? 0 : 1,
    }));
    entries.sort((one, two) => one.rank - two.rank || sign * compare(one.key, two.key)
        || nameSign * names.compare(one.name, two.name));
    return entries.map(({file}) => file);
}

/**
 * Returns the files whose names contain every word of the text.
 *
 * @param {Item[]} files
 */
export function matching(files, text) {
    const words = withoutAccents(text).split(/\s+/).filter(word => word !== "");
    if (words.length === 0) return files;
    return files.filter(file => {
        const name = withoutAccents(file.name);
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
