// API calls for files and folders.

import {change} from "./batch.js";
import {send} from "./client.js";
import {wholeList} from "./lists.js";
import {hasPrefetched} from "./prefetch.js";
import {fields, firstPageSize, queryString, queryToOpen} from "./queries.js";

/** The size of pages after the first. Each is processed while the next one loads. */
const pageSize = 4_000;
const trashPageSize = 1_000;
/** Lets the server respond with a job for long operations (RFC 7240). */
const respondAsync = {"Prefer": "respond-async"};

/** Returns all drives that the user can access. */
export function drives(options) {
    return wholeList("drives", ["drives"], options).then(response => response.drives);
}

export function find(path, options) {
    return send("GET", "files", {query: {path}, ...options});
}

/** Returns a file or folder and the first page of its children: `{file, page}`. */
export async function open(path, options) {
    const {children: page, ...file} = await send("GET", "files", {query: queryToOpen(path), ...options});
    return {file, page: page && withParentFields(page, file)};
}

/** Whether `open` will return a prefetched response, which may predate the start of the change feed. */
export function isPrefetched(path) {
    return hasPrefetched(`/v1/files${queryString(queryToOpen(path))}`);
}

export function get(id) {
    return send("GET", `files/${id}`);
}

/**
 * Yields the pages of a folder's children, each with `files`.
 *
 * @param {Item} folder
 * @param {{signal?: AbortSignal, page?: Page | null, more?: string | null}} options `page`: the first page, if `open`
 * has fetched it; `more`: an additional field to request
 */
export async function* pagesOf(folder, {signal, page: first = null, more = null} = {}) {
    const query = {fields: more ? `${fields},${more}` : fields};
    const fetchPage = (limit, cursor) =>
        send("GET", `files/${folder.id}/children`, {query: {limit, cursor, ...query}, signal, isPaged: true})
            .then(page => withParentFields(page, folder));
    /** @type {Promise<Page> | null} */
    let response = Promise.resolve(first ?? fetchPage(firstPageSize));
    while (response) {
        const page = await response;
        response = page.next_cursor ? fetchPage(pageSize, page.next_cursor) : null;
        // Avoids an unhandled rejection if the caller stops early.
        response?.catch(() => {});
        yield page;
    }
}

/** @param {API.Children} page @param {Item} folder @returns {Page} */
function withParentFields(page, folder) {
    const start = `${folder.path}/`;
    for (const file of /** @type {Item[]} */ (page.files)) {
        file.path = start + file.name;
        file.parent_id = folder.id;
        file.owner = folder.owner;
    }
    return /** @type {Page} */ (page);
}

/** @param {Item} folder @param {Parameters<typeof pagesOf>[1]} [options] */
export async function childrenOf(folder, options) {
    const all = [];
    for await (const page of pagesOf(folder, options)) all.push(...page.files);
    return all;
}

/** @param {Item} parent */
export function createFolder(parent, name) {
    return send("POST", "folders", {body: {parent_id: parent.id, name}});
}

/** Creates a folder and its ancestors, unless it exists. */
export async function ensureFolder(path) {
    try {
        return await send("POST", "folders", {body: {path, parents: true}});
    } catch (error) {
        if (error.kind !== "name-taken") throw error;
        return find(path);
    }
}

/** @param {Item} file */
export function rename(file, name) {
    // Only a move to another drive can be a job.
    return /** @type {Promise<API.File>} */ (send("PATCH", `files/${file.id}`, {body: {name}}));
}

/**
 * @param {Item} file
 * @param {{id: string}} folder
 * @returns the moved file, or a job if it moves to another drive
 */
export function move(file, folder, {name = file.name, replace = false} = {}) {
    if (areInDriveOf(folder, [file])) return fileOf(change("move", file, {parent_id: folder.id, name, replace}));
    return send("PATCH", `files/${file.id}`, {body: {parent_id: folder.id, name, replace}, headers: respondAsync});
}

/**
 * @param {Item} file
 * @param {{id: string}} folder
 * @returns the copy, or a job
 */
export function copy(file, folder, {name = file.name, replace = false} = {}) {
    const isBatchable = file.kind !== "folder" && areInDriveOf(folder, [file]);
    if (isBatchable) return fileOf(change("copy", file, {parent_id: folder.id, name, replace}));
    return send("POST", `files/${file.id}/copy`, {body: {parent_id: folder.id, name, replace}, headers: respondAsync});
}

function fileOf(pending) {
    return pending.then(({file}) => file);
}

/**
 * Whether all files are in the folder's drive, so that moving or copying them transfers no content.
 *
 * @param {{id: string}} folder
 * @param {{id: string}[]} files
 */
export function areInDriveOf(folder, files) {
    return files.every(file => driveOf(file) === driveOf(folder));
}

/** @param {{id: string}} file */
export function driveOf({id}) {
    return id.split(":")[0];
}

/**
 * Moves a file to the trash, and returns the time of the deletion.
 *
 * @param {Item} file
 */
export function remove(file) {
    return change("delete", file).then(result => result.deleted_at);
}

/** @param {Item} file */
export function locksOf(file) {
    return send("GET", `files/${file.id}/locks`).then(response => response.locks);
}

/** @param {Reply<"files/ID/locks">["locks"][number]} lock */
export function unlock(lock) {
    return send("DELETE", `files/${lock.file_id}/locks/${lock.id}`);
}

/**
 * @param {Item} file
 * @returns `{items, next_cursor}`
 */
export function versionsOf(file, query) {
    return send("GET", `files/${file.id}/versions`, {query}).then(page => ({...page, items: page.versions}));
}

/** @param {Item} file @param {{version_id: string}} version */
export function restoreVersion(file, version) {
    return send("POST", `files/${file.id}/versions/${version.version_id}/restore`);
}

/**
 * Permanently deletes one old version, or all of them if none is given.
 *
 * @param {Item} file
 * @param {{version_id: string} | null} version
 */
export function deleteVersions(file, version = null) {
    return version ? send("DELETE", `files/${file.id}/versions/${version.version_id}`)
        : send("DELETE", `files/${file.id}/versions`);
}

/**
 * @param {Item} file
 * @returns `{count, links}` of the links to a file or folder and to everything in it; only managers get `links`
 */
export function nestedLinksOf(file) {
    return send("GET", `files/${file.id}/nested-links`);
}

/** @param drive @param {RequestOptions} options */
export async function* pagesOfTrash(drive, {signal} = {}) {
    let cursor;
    do {
        const page = await send("GET", "trash", {query: {drive, limit: trashPageSize, cursor}, signal, isPaged: true});
        yield page.files;
        cursor = page.next_cursor;
    } while (cursor);
}

/**
 * @param {Item} file
 * @returns the restored file, which is renamed if its name is taken
 */
export function restore(file) {
    return fileOf(change("restore", file));
}

/** @param {string} [drive] defaults to the user's own */
export function emptyTrash(drive) {
    return send("DELETE", "trash", {query: {drive}});
}

/** @param {Item} file */
export function deletePermanently(file) {
    return change("delete-permanently", file);
}

/**
 * Returns the folder that holds an item, which must not be a root.
 *
 * @param {Item} file
 */
export function parentOf({parent_id: id}) {
    return {id: /** @type {string} */ (id)};
}
