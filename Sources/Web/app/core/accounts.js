// The operations of the API for accounts and access keys.

import {send} from "./api.js";

export function allUsers() {
    return send("GET", "users").then(answer => answer.users);
}

/** @returns the invitation, as the API describes it */
export function addUser(user) {
    return send("POST", "users", {body: user}).then(answer => answer.invitation);
}

export function changeUser({username}, changes) {
    return send("PATCH", `users/${username}`, {body: changes});
}

/** Ends the user's password and sessions. */
export function invite({username}) {
    return send("POST", `users/${username}/invitation`);
}

/** @param heir the name of who gets the drive, or `nobody`: then it is deleted */
export function removeUser({username}, heir) {
    return send("DELETE", `users/${username}`, {query: {heir}});
}

export function accessKeys() {
    return send("GET", "access-keys").then(answer => answer.access_keys);
}

export function createAccessKey() {
    return send("POST", "access-keys");
}

export function deleteAccessKey({id}) {
    return send("DELETE", `access-keys/${id}`);
}
