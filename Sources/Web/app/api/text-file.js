// Reads and conditionally writes the small files that the editor opens.

import {maxTextBytes} from "../files/text-encoding.js";
import {sendBytes} from "../uploads/transfer.js";
import {change} from "./batch.js";
import {contentURL, readContent, send, whileBusy} from "./client.js";
import * as drive from "./drive.js";
import {withFailover} from "./edges.js";
import {queryString} from "./queries.js";

/** @typedef {import("../files/text-encoding.js").Encoding} Encoding */

/**
 * Returns the file with its current content, unless that is too large.
 *
 * @param {Item} file
 * @returns {Promise<{file: Item, bytes?: Uint8Array, etag?: string}>}
 */
export async function readCurrent({id}) {
    const file = await drive.get(id);
    if (Number(file.size) > maxTextBytes) return {file};
    return readContent(contentURL(id), async response => ({
        file, bytes: new Uint8Array(await response.arrayBuffer()),
        // A proxy that compresses the response weakens its ETag.
        etag: /** @type {string} */ (response.headers.get("ETag")).replace(/^W\//, ""),
    }), {cache: "no-store"});
}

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
 * Writes a new version, and returns the next base. Without `etag` it replaces any version.
 *
 * @param {Item} file
 */
export function overwrite(file, bytes, encoding, etag = "*") {
    return put(contentURL(file.id), bytes, encoding, {"If-Match": etag, "Content-Type": file.mime_type});
}

/**
 * Creates a file unless the name is taken, and returns its base.
 *
 * @param {string} folder
 * @param {{untrusted?: boolean}} query
 */
export function create(folder, name, bytes, encoding, query = {}) {
    return put(`${contentURL(folder)}/${encodeURIComponent(name)}`, bytes, encoding, {"If-None-Match": "*"}, query);
}

async function put(path, bytes, encoding, headers, query = {}) {
    const url = path + queryString({encoding, ...query});
    let etag;
    const options = {
        headers, usesSession: true, attempts: 1, signal: new AbortController().signal, onProgress() {},
        onResponse: request => { etag = request.getResponseHeader("ETag")?.replace(/^W\//, ""); },
    };
    try {
        const file = await whileBusy(() => withFailover(edge => sendBytes(bytes, edge, url, options), {isIdempotent: true}));
        return {file, bytes, etag};
    } catch (error) {
        // Until an upgrade is confirmed, the server can store the text but not its encoding.
        if (encoding && error.status === 501) return put(path, bytes, null, headers, query);
        throw error;
    }
}
