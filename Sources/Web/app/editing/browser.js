// Runs an editing session in a browser. The app and link pages share this.

import {concatenate} from "../core/bytes.js";
import {loadLibraries} from "../vendor/load.js";
import {draftStorage, fromBase64} from "./drafts.js";
import {EditingSession} from "./session.js";

/** @type {Editing.Clock} */
const clock = {
    now: Date.now,
    random: () => crypto.getRandomValues(new Uint32Array(1))[0] / 2 ** 32,
    after(milliseconds, task) {
        const timer = setTimeout(task, milliseconds);
        return () => clearTimeout(timer);
    },
};
/** Enough for the largest save on a slow connection. */
export const requestMilliseconds = 60_000;

/**
 * @param {Editing.Server} server
 * @returns {Promise<Editing.Session>}
 */
export async function openSession(server) {
    const storage = draftStorage(server.user);
    const session = await EditingSession.open({Y: await loadLibraries("yjs.js"), server, storage, clock});
    const controller = new AbortController();
    const {signal} = controller;
    session.addEventListener("close", () => controller.abort());
    // Phones discard a hidden page without another event.
    document.addEventListener("visibilitychange", () => document.hidden ? session.keepDraft(true) : session.refresh(), {signal});
    addEventListener("pagehide", () => session.keepDraft(true), {signal});
    for (const type of ["online", "offline"]) addEventListener(type, () => session.refresh(), {signal});
    return session;
}

/**
 * @param {Reply<"files/{id}/text">} reply
 * @returns {Editing.Version}
 */
export function versionOf({etag, version_id, content, encoding, state, save_ids, scanned}) {
    return {
        etag, id: version_id, bytes: fromBase64(content), state: fromBase64(state ?? ""), saveIDs: save_ids,
        isScanned: scanned,
        encoding: encoding.name === null ? null : /** @type {Editing.Version["encoding"]} */ (encoding),
    };
}

/** Returns the query, without its "?", and the options of `fetch`. @param {Editing.Save} save */
export function requestOf({etag, id, bytes, state, keeps, encoding}) {
    const query = new URLSearchParams({size: String(bytes.length), save_id: id, keep: String(keeps), ...(encoding && {encoding})});
    const headers = {"If-Match": etag, "Content-Type": "application/octet-stream", "X-Requested-With": "holdfast"};
    return {query: query.toString(), options: {method: "PUT", headers, body: concatenate([bytes, state])}};
}

/** @param {string} url */
export function socketAt(url) {
    return new WebSocket(url.replace(/^http/, "ws"));
}
