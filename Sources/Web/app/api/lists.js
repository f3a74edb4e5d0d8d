// Reads lists whose every entry is needed.

import {send} from "./client.js";

/**
 * Follows the pages of a list. Returns an object with the entries under each of `names`.
 *
 * @template {string} Path
 * @param {KnownPath<"GET", Path>} operation
 * @param {(keyof Reply<Path>)[]} names
 * @param {RequestOptions & {query?: Query<Path>}} options
 * @returns {Promise<Reply<Path>>}
 */
export async function wholeList(operation, names, options = {}) {
    /** @type {(cursor?: string) => Promise<any>} A page's type is known only to callers. */
    const read = cursor => send("GET", operation, {...options, query: Object.assign({}, options.query, {cursor})});
    const whole = await read();
    for (let cursor = whole.next_cursor; cursor;) {
        const page = await read(cursor);
        for (const name of names) whole[name].push(...page[name]);
        cursor = page.next_cursor;
    }
    return whole;
}
