// Creates text files, and reads and chooses their encodings.

import {sendBytes} from "../uploads/transfer.js";
import {change} from "./batch.js";
import {contentURL, send, whileBusy} from "./client.js";
import {withFailover} from "./edges.js";
import {queryString} from "./queries.js";

/** @typedef {import("../files/text-encoding.js").Encoding} Encoding */

/**
 * Returns the encoding of a file's version, or null for binary content.
 *
 * @param {{id: string, version_id?: string}} file
 * @param {{name?: string, signal?: AbortSignal}} options `name` is an encoding to use instead of the file's own
 * @returns {Promise<Encoding | null>}
 */
export async function readEncoding({id, version_id}, {name, signal} = {}) {
    const encoding = await send("GET", `files/${id}/encoding`, {query: {version_id, encoding: name}, signal});
    return encoding.name === null ? null : /** @type {Encoding} */ (encoding);
}

/**
 * Corrects a file's encoding for all users, and for search.
 *
 * @param {Item} file
 * @param {string} encoding
 */
export function chooseEncoding(file, encoding) {
    return change("set-attributes", file, {encoding, if_version: file.version_id});
}

/**
 * Creates a file unless the name is taken, and returns it.
 *
 * @param {string} folder
 * @param {{untrusted?: boolean, conflict_of?: string}} query
 */
export function create(folder, name, bytes, encoding, query = {}) {
    const url = `${contentURL(folder)}/${encodeURIComponent(name)}${queryString({encoding, ...query})}`;
    const options = {
        headers: {"If-None-Match": "*"}, usesSession: true, attempts: 1, signal: new AbortController().signal, onProgress() {},
    };
    return whileBusy(() => withFailover(edge => sendBytes(bytes, edge, url, options), {isIdempotent: true}));
}
