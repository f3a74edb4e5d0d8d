// API calls for cluster status, quotas and audit logs.

import {send} from "./client.js";

export function cluster(options) {
    return send("GET", "cluster", options);
}

/** Returns all drives of a user or team, with their storage usage. */
export function drivesOf(owner) {
    return send("GET", "drives", {query: {owner}}).then(response => response.drives);
}

/** @param bytes the quota, or null for unlimited */
export function setQuota(drive, bytes) {
    return send("PATCH", `drives/${drive}`, {body: {quota_bytes: bytes}});
}

/** Returns a page of a drive's audit log in `entries`, newest first. */
export function audit(drive, cursor) {
    return send("GET", "audit", {query: {drive, cursor}});
}

/** Returns a page of an account's audit log, like `audit`. */
export function auditOfAccount(username, cursor) {
    return send("GET", "audit", {query: {drive: username, cursor, about: "account", limit: 1000}});
}
