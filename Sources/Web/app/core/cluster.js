// The operations of the API for administrators of the cluster, and for what happened in a drive.

import {send} from "./api.js";

export function cluster(options) {
    return send("GET", "cluster", options);
}

/** All drives of a user or a team, with their use of space. */
export function drivesOf(owner) {
    return send("GET", "drives", {query: {owner}}).then(answer => answer.drives);
}

/** @param bytes null: no limit */
export function setQuota(drive, bytes) {
    return send("PATCH", `drives/${drive}`, {body: {quota_bytes: bytes}});
}

/** What users did in a drive, in `entries`, the latest first. */
export function audit(drive, cursor) {
    return send("GET", "audit", {query: {drive, cursor}});
}

/** What was done to an account, in the same form. */
export function auditOfAccount(username, cursor) {
    return send("GET", "audit", {query: {drive: username, cursor, about: "account", limit: 1000}});
}
