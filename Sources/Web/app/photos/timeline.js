// Lays out photos in rows under the headings of their months.

import * as format from "../core/format.js";

const headingPixels = 52;

/**
 * @param files in order of `taken_at`
 * @returns rows `{top, height, end}` with either `month` or `files`; `end` counts the files up to the row's end
 */
export function layOut(files, {columns, tilePixels}) {
    const rows = [];
    let month = null;
    const add = row => rows.push({top: rows.length > 0 ? rows.at(-1).top + rows.at(-1).height : 0, ...row});
    files.forEach((file, index) => {
        const own = format.month(file.taken_at);
        if (own !== month) add({month: month = own, height: headingPixels, end: index});
        if (!(rows.at(-1).files?.length < columns)) add({files: [], height: tilePixels});
        rows.at(-1).files.push(file);
        rows.at(-1).end = index + 1;
    });
    return rows;
}
