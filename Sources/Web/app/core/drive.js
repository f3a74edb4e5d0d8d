// What the page does with files and folders, one function for each operation of the API.

import {send} from "./api.js";
import {change} from "./batch.js";
import {hasEarlyAnswer} from "./early-answers.js";
import {fields, firstListingLimit, queryText, queryToOpen} from "./queries.js";

/** A page is read while the next one is on its way. */
const listingLimit = 4_000;
const pageOfTrash = 1_000;
/** The server may go on with long work after it has answered (RFC 7240). */
const later = {"Prefer": "respond-async"};

/** The user's own drive, and those of teams and others. */
export function drives(options) {
    return send("GET", "drives", options).then(answer => answer.drives);
}

export function find(path, options) {
    return send("GET", "files", {query: {path}, ...options});
}

/** A file or folder, with the first page of what is in it: `{file, page}`. */
export async function open(path, options) {
    const {children: page, ...file} = await send("GET", "files", {query: queryToOpen(path), ...options});
    return {file, page: page && completed(page, file)};
}

/** Whether `open` has an answer that may be older than the first change that the page hears of. */
export function isAskedFor(path) {
    return hasEarlyAnswer(`/v1/files${queryText(queryToOpen(path))}`);
}

export function get(id) {
    return send("GET", `files/${id}`);
}

/**
 * What is in a folder, in `files` of each page. Most folders have one page.
 *
 * @param options `page`: the first one, if `open` has read it; `more`: a field that lists don't need
 */
export async function* pagesOf(folder, {signal, page: first = null, more = null} = {}) {
    const query = {fields: more ? `${fields},${more}` : fields};
    const ask = (limit, cursor) =>
        send("GET", `files/${folder.id}/children`, {query: {limit, cursor, ...query}, signal})
            .then(page => completed(page, folder));
    let answer = first ?? ask(firstListingLimit);
    while (answer) {
        const page = await answer;
        answer = page.next_cursor && ask(listingLimit, page.next_cursor);
        // Whoever needs no more pages doesn't hear of its failure.
        answer?.catch(() => {});
        yield page;
    }
}

function completed(page, folder) {
    const start = `${folder.path}/`;
    for (const file of page.files) {
        file.path = start + file.name;
        file.parent_id = folder.id;
        file.owner = folder.owner;
    }
    return page;
}

export async function childrenOf(folder, options) {
    const all = [];
    for await (const page of pagesOf(folder, options)) all.push(...page.files);
    return all;
}

export function createFolder(parent, name) {
    return send("POST", "folders", {body: {parent_id: parent.id, name}});
}

/** Makes a folder and the ones above it, unless it is there. */
export async function ensureFolder(path) {
    try {
        return await send("POST", "folders", {body: {path, parents: true}});
    } catch (error) {
        if (error.kind !== "name-taken") throw error;
        return find(path);
    }
}

export function rename(file, name) {
    return send("PATCH", `files/${file.id}`, {body: {name}});
}

/** @returns the file at its new place, or the job that moves it to another drive */
export function move(file, folder, {name = file.name, replace = false} = {}) {
    if (areInDriveOf(folder, [file])) return placed(change("move", file, {parent_id: folder.id, name, replace}));
    return send("PATCH", `files/${file.id}`, {body: {parent_id: folder.id, name, replace}, fields: later});
}

/** @returns the copy, or the job that makes it */
export function copy(file, folder, {name = file.name, replace = false} = {}) {
    const isShort = file.kind !== "folder" && areInDriveOf(folder, [file]);
    if (isShort) return placed(change("copy", file, {parent_id: folder.id, name, replace}));
    return send("POST", `files/${file.id}/copy`, {body: {parent_id: folder.id, name, replace}, fields: later});
}

function placed(changing) {
    return changing.then(({file}) => file);
}

/** Whether files can get to a folder without their bytes. */
export function areInDriveOf(folder, files) {
    return files.every(file => driveOf(file) === driveOf(folder));
}

export function driveOf({id}) {
    return id.split(":")[0];
}

/** @returns when it went to the trash */
export function remove(file) {
    return change("delete", file).then(result => result.deleted_at);
}

export function versionsOf(file) {
    return send("GET", `files/${file.id}/versions`).then(answer => answer.versions);
}

export function restoreVersion(file, version) {
    return send("POST", `files/${file.id}/versions/${version.version_id}/restore`);
}

/** Permanently deletes one old version, or all of them if none is given. */
export function deleteVersions(file, version = null) {
    return send("DELETE", `files/${file.id}/versions${version ? `/${version.version_id}` : ""}`);
}

/** @returns `{count, links}` of the links to a file or folder and to everything in it; only managers get `links` */
export function nestedLinksOf(file) {
    return send("GET", `files/${file.id}/nested-links`);
}

export async function* pagesOfTrash({signal} = {}) {
    let cursor;
    do {
        const page = await send("GET", "trash", {query: {limit: pageOfTrash, cursor}, signal});
        yield page.files;
        cursor = page.next_cursor;
    } while (cursor);
}

/** @returns the file, which has another name if its own is taken */
export function restore(file) {
    return placed(change("restore", file));
}

export function emptyTrash() {
    return send("DELETE", "trash");
}

export function deleteForGood(file) {
    return change("delete-for-good", file);
}
