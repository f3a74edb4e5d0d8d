// Runs an editing session in a browser. The app and link pages share this.

import {concatenate} from "../core/bytes.js";
import {hexadecimal, sha256} from "../core/content-hash.js";
import {loadLibraries} from "../vendor/load.js";
import {draftStorage, fromBase64} from "./drafts.js";
import {patchBetween} from "./patch.js";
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
/** A shorter text and state are sent whole, which spares the server reading the previous ones. */
const minPatchedBytes = 16_384;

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

/**
 * Sends a save as a patch if possible, and otherwise whole. Returns the new ETag.
 *
 * @param {Editing.Save} save
 * @param {(query: string, options: RequestInit) => Promise<{etag: string}>} send makes one request. `query` has no "?"
 */
export async function sendSave({etag, id, bytes, state, previous, keeps, encoding}, send) {
    const put = async (type, body, parameters) => {
        const query = new URLSearchParams({...parameters, save_id: id, keep: String(keeps), ...(encoding && {encoding})});
        const headers = {"If-Match": etag, "Content-Type": type, "X-Requested-With": "holdfast"};
        return (await send(query.toString(), {method: "PUT", headers, body})).etag;
    };
    const whole = concatenate([bytes, state]);
    // Web Crypto is missing on pages that are served without TLS.
    const patch = whole.length >= minPatchedBytes && crypto.subtle && patchBetween(concatenate(previous), whole);
    if (patch && patch.length < whole.length) {
        const output = {text_size: bytes.length, state_size: state.length, sha256: hexadecimal(await sha256(whole))};
        try {
            return await put("application/x-rdiff-delta", patch, output);
        } catch (error) {
            // The server has another base than we thought, can't read it, or is of a release without patches.
            if (error.status !== 400 && error.status !== 409) throw error;
        }
    }
    return put("application/octet-stream", whole, {size: bytes.length});
}

/** @param {string} url */
export function socketAt(url) {
    return new WebSocket(url.replace(/^http/, "ws"));
}
