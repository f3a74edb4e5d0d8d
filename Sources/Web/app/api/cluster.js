// API calls for cluster status, quotas and audit logs.

import {send, sleep} from "./client.js";

const pollIntervalMilliseconds = 3_000;
/** An edge that hangs must not leave an old state on the screen for long. */
const timeoutMilliseconds = 6_000;

/** Polls the cluster's status for an administrator while the tab is visible. Dispatches `change` after each attempt. */
export class ClusterWatch extends EventTarget {
    /** The last response, or null before the first. */
    state = null;
    /** When it arrived, in milliseconds since 1970. */
    updated = null;
    /** Whether the last attempt failed. */
    isStale = false;
    /** The failing checks, most severe first. */
    problems = [];

    async run(signal) {
        while (!signal.aborted) {
            if (!document.hidden) await this.#poll(signal);
            await sleep(pollIntervalMilliseconds);
        }
    }

    async #poll(signal) {
        try {
            this.state = await send("GET", "cluster", {signal, timeoutMilliseconds});
            Object.assign(this, {updated: Date.now(), isStale: false, problems: this.state.problems});
        } catch (error) {
            this.isStale = true;
            // Without any response, it may be the browser that is offline.
            if (error.status >= 500) this.problems = [outage(error)];
        }
        this.dispatchEvent(new Event("change"));
    }
}

/** Without a quorum nobody can be authenticated, so the error is all that the edge can tell. */
function outage({kind, message}) {
    const [, summary, advice] = kind === "no-quorum" ? message.match(/^(.*?)\. (.*)$/)
        : [null, "The cluster isn’t responding", "Run “holdfast status” to see which nodes are down."];
    return {severity: "error", summary, advice, details: []};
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
