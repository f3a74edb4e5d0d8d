// The operations of the API for teams.

import {send} from "./api.js";

/** The user's teams; all teams for administrators. */
export function teams() {
    return send("GET", "teams").then(answer => answer.teams);
}

/** @param team `{name, quota_bytes}` */
export function createTeam(team) {
    return send("POST", "teams", {body: team});
}

export function createDrive({name: team}, name) {
    return send("POST", `teams/${team}/drives`, {body: {name}});
}

/** @param heir the name of who gets the team's files, or `nobody`: then they are deleted */
export function removeTeam({name}, heir) {
    return send("DELETE", `teams/${name}`, {query: {heir}});
}

/** Adds somebody to a team, or gives them another role. */
export function setMember({name}, username, role) {
    return send("PUT", `teams/${name}/members/${encodeURIComponent(username)}`, {body: {role}});
}

export function removeMember({name}, username) {
    return send("DELETE", `teams/${name}/members/${encodeURIComponent(username)}`);
}
