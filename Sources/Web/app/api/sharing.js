// API calls for sharing and links.

import {send} from "./client.js";
import {wholeList} from "./lists.js";

/** @param {Item} file @returns {Promise<Access>} */
export async function accessTo(file) {
    const {linked_folders: folders, ...access} = await send("GET", `files/${file.id}/access`);
    return {...access, inherited: folders.flatMap(({folder, links}) => links.map(link => ({...link, through: folder})))};
}

/** @param {Item} file */
export function grantsOn(file) {
    return send("GET", `files/${file.id}/grants`).then(response => response.grants);
}

/**
 * @param {Item} file
 * @param expires a date, null for never, or undefined to keep that of an existing grant
 */
export function grant(file, username, role, expires) {
    return send("POST", `files/${file.id}/grants`, {body: {username, role, expires_at: expires}});
}

/** @param {Item} file */
export function revoke(file, username) {
    return send("DELETE", `files/${file.id}/grants/${encodeURIComponent(username)}`);
}

/** @param {Item} file */
export function linksTo(file) {
    return send("GET", `files/${file.id}/links`).then(response => response.links);
}

/**
 * @param {Item} file
 * @param {Payload<"files/ID/links">} options
 */
export function createLink(file, options) {
    return send("POST", `files/${file.id}/links`, {body: options});
}

/**
 * Fetches the URL of an existing link, which the server records in the audit log.
 *
 * @param {Item} file
 * @param {{id: string}} link
 */
export function revealLink(file, link) {
    return send("POST", `files/${file.id}/links/${link.id}/reveal`);
}

/**
 * Changes a link's settings. Its URL stays the same.
 *
 * @param {Item} file
 * @param {Link} link
 * @param {Payload<"files/ID/links/ID", "PATCH">} options
 */
export function updateLink(file, link, options) {
    return send("PATCH", `files/${file.id}/links/${link.id}`, {body: options});
}

/** @param {Item} file @param {Link} link */
export function deleteLink(file, link) {
    return send("DELETE", `files/${file.id}/links/${link.id}`);
}

/**
 * Unless `includesOlder` is set, it returns only the first page: answered shares, and each sender's newest ones.
 *
 * @param {RequestOptions & {includesOlder?: boolean}} options
 */
export async function sharedWithMe({includesOlder = false, ...options} = {}) {
    const list = includesOlder ? wholeList("shares/with-me", ["shares"], options)
        : send("GET", "shares/with-me", options);
    return (await list).shares;
}

/** @param state "accepted" or "declined" */
export function answerShare(id, state) {
    return send("PATCH", `shares/with-me/${id}`, {body: {state}});
}

/** @returns `{notifications, unread}` */
export function inbox(options) {
    return send("GET", "me/notifications", options);
}

/** @param {InboxEntry[]} notifications */
export function markRead(notifications) {
    return send("POST", "me/notifications/read", {body: {ids: notifications.map(({id}) => id)}});
}

/** @returns `{grants, links}` for all of the user's files */
export function sharedByMe(options) {
    return wholeList("shares/by-me", ["grants", "links"], options);
}

/** @returns `{allow_links, require_password, max_lifetime_days, retention_days}` */
export function rules() {
    return send("GET", "rules");
}

/** @param {"me/links" | "links"} list "me/links", or "links" for those of all users */
export function pageOfLinks(list, query) {
    return send("GET", list, {query});
}

/** @param {"me/links" | "links"} list @param {API.LinkPage["links"][number]} link */
export function revokeListed(list, {drive, id}) {
    return send("DELETE", `${list}/${drive}/${id}`);
}
