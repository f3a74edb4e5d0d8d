// Sorts the entries of a folder, and finds some of them.

import {compare, nameOrder} from "./name-order.js";
import {folded} from "./names.js";

/** What entries are compared by. */
const keys = {
    name: () => 0,
    size: file => Number(file.size),
    modified: changedAt,
    user: file => file.uploaded_by,
};

export const orders = [
    {key: "name", title: "Name"},
    {key: "modified", title: "Modified"},
    {key: "size", title: "Size"},
    {key: "user", title: "Changed by"},
];

/** Folders come first by name, in both directions. Otherwise equal entries are in the order of names. */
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

/** Entries whose names have every word of the text. */
export function matching(files, text) {
    const words = folded(text).split(/\s+/).filter(word => word !== "");
    if (words.length === 0) return files;
    return files.filter(file => {
        const name = folded(file.name);
        return words.every(word => name.includes(word));
    });
}

/** The time on the device that changed it, where it is known. */
export function changedAt(file) {
    return file.modified_at ?? file.updated_at;
}
