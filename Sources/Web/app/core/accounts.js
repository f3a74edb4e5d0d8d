// The operations of the API for accounts and access keys.

import {send} from "./api.js";

export function allPeople() {
    return send("GET", "people").then(answer => answer.people);
}

/** @returns the invitation, as the API describes it */
export function addPerson(person) {
    return send("POST", "people", {body: person}).then(answer => answer.invitation);
}

export function changePerson({username}, changes) {
    return send("PATCH", `people/${username}`, {body: changes});
}

/** Ends the person's password and sessions. */
export function invite({username}) {
    return send("POST", `people/${username}/invitation`);
}

/** @param heir the name of who gets the drive, or `nobody`: then it is deleted */
export function removePerson({username}, heir) {
    return send("DELETE", `people/${username}`, {query: {heir}});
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
