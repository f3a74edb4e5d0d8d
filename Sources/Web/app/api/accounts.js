// API calls for user accounts and access keys.

import {send} from "./client.js";

/**
 * @param {Query<"users">} query `limit`, and either `cursor` or the search `q`
 * @returns `{items, next_cursor, truncated}`
 */
export function pageOfUsers(query) {
    return send("GET", "users", {query}).then(page => ({...page, items: page.users}));
}

/**
 * @param {Payload<"users">} user
 * @returns the new user's invitation
 */
export function addUser(user) {
    return send("POST", "users", {body: user}).then(response => response.invitation);
}

/** @param {API.User} user @param {Payload<"users/NAME", "PATCH">} changes */
export function updateUser({username}, changes) {
    return send("PATCH", `users/${username}`, {body: changes});
}

/**
 * Creates an invitation, which clears the user's password and revokes their sessions.
 *
 * @param {API.User} user
 */
export function invite({username}) {
    return send("POST", `users/${username}/invitation`);
}

/**
 * @param {API.User} user
 * @param newOwner the user who receives the drive, or `nobody` to delete it
 */
export function removeUser({username}, newOwner) {
    return send("DELETE", `users/${username}`, {query: {new_owner: newOwner}});
}

/** @param {API.User} user */
export function unlinkIdentity({username}) {
    return send("DELETE", `users/${username}/sso`);
}

/** @param {API.User} user */
export function resetTwoFactor({username}) {
    return send("DELETE", `users/${username}/two-factor`);
}

/** @returns `{results, truncated}`: the users and teams that match a name or an email address */
export function searchDirectory(text, options) {
    return send("GET", "directory", {query: {q: text}, ...options});
}

/** @returns the user or team with this whole name or address, if any. It works even while suggestions don't */
export function lookUp(text) {
    return send("GET", "directory", {query: {q: text, exact: true}})
        .then(({results}) => results.find(entry => entry.exact));
}

export function branding() {
    return send("GET", "branding");
}

/** @param {API.Branding} body */
export function setBranding(body) {
    return send("PUT", "branding", {body});
}

/** @returns `{directory, require_two_factor}` */
export function accountPolicy() {
    return send("GET", "policy");
}

export function updatePolicy(changes) {
    return send("PATCH", "policy", {body: changes});
}

export function accessKeys() {
    return send("GET", "access-keys").then(response => response.access_keys);
}

/** @param {Payload<"access-keys">} scope */
export function createAccessKey(scope = {}) {
    return send("POST", "access-keys", {body: scope});
}

/** @param {AccessKey} key */
export function deleteAccessKey({id}) {
    return send("DELETE", `access-keys/${id}`);
}

/** @returns the result of each row; those that are still `ready` need another call */
export function importUsers(csv, isDryRun) {
    return send("POST", "user-imports", {body: {csv, dry_run: isDryRun}}).then(response => response.rows);
}
