// Reads lists whose every entry is needed.

import {send} from "./client.js";

/** Follows the pages of a list. Returns an object with the entries under each of `names`. */
export async function wholeList(operation, names, options = {}) {
    const whole = await send("GET", operation, options);
    for (let cursor = whole.next_cursor; cursor;) {
        const page = await send("GET", operation, {...options, query: {...options.query, cursor}});
        for (const name of names) whole[name].push(...page[name]);
        cursor = page.next_cursor;
    }
    return whole;
}
