// API calls for teams.

import {send} from "./client.js";

export function ownTeams() {
    return send("GET", "teams", {query: {mine: true}}).then(response => response.teams);
}

/** @returns `{items, next_cursor}`, of all teams for administrators */
export function pageOfTeams(query) {
    return send("GET", "teams", {query}).then(page => ({...page, items: page.teams}));
}

/** @returns the team, or null if it is gone or the user can't see it */
export function getTeam(name) {
    return send("GET", `teams/${name}`).catch(error => {
        if (error.status !== 404) throw error;
        return null;
    });
}

/** @param {Payload<"teams">} team `{name, display_name, quota_bytes}` */
export function createTeam(team) {
    return send("POST", "teams", {body: team});
}

/** @param {API.Team} team */
export function renameTeam({name}, title) {
    return send("PATCH", `teams/${name}`, {body: {display_name: title}});
}

/** @param {API.Team} team */
export function allowMemberLinks({name}, isOn) {
    return send("PATCH", `teams/${name}`, {body: {member_links: isOn}});
}

/** @param {API.Team} team */
export function createDrive({name: team}, name) {
    return send("POST", `teams/${team}/drives`, {body: {name}});
}

/**
 * @param {API.Team} team
 * @param newOwner who receives the team's files, or `nobody` to delete them
 */
export function removeTeam({name}, newOwner) {
    return send("DELETE", `teams/${name}`, {query: {new_owner: newOwner}});
}

/**
 * Adds a member or changes their role.
 *
 * @param {API.Team} team
 */
export function setMember({name}, username, role) {
    return send("PUT", `teams/${name}/members/${encodeURIComponent(username)}`, {body: {role}});
}

/** @param {API.Team} team */
export function removeMember({name}, username) {
    return send("DELETE", `teams/${name}/members/${encodeURIComponent(username)}`);
}
