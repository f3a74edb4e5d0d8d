// The operations of the API for sharing.

import {send} from "./api.js";

export function grantsOn(file) {
    return send("GET", `files/${file.id}/grants`).then(answer => answer.grants);
}

export function grant(file, username, role) {
    return send("POST", `files/${file.id}/grants`, {body: {username, role}});
}

export function revoke(file, username) {
    return send("DELETE", `files/${file.id}/grants/${encodeURIComponent(username)}`);
}

export function linksTo(file) {
    return send("GET", `files/${file.id}/links`).then(answer => answer.links);
}

/** @param options `label`, `role`, `lifetime_seconds`, `password` and `max_downloads`, each of them optional */
export function createLink(file, options) {
    return send("POST", `files/${file.id}/links`, {body: options});
}

/** Its address stays the same. */
export function changeLink(file, link, options) {
    return send("PATCH", `files/${file.id}/links/${link.id}`, {body: options});
}

export function endLink(file, link) {
    return send("DELETE", `files/${file.id}/links/${link.id}`);
}

export function sharedWithMe(options) {
    return send("GET", "shares/with-me", options).then(answer => answer.shares);
}

export function hideShare(file, hidden) {
    return send("PATCH", `shares/with-me/${file.id}`, {body: {hidden}});
}

/** @returns `{grants, links}` of all files together */
export function sharedByMe(options) {
    return send("GET", "shares/by-me", options);
}
