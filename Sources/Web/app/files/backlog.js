// Says while the server is still preparing thumbnails and dates.

import {send} from "../api/client.js";
import {element} from "../core/dom.js";
import * as format from "../core/format.js";
import {retryThumbnails} from "./thumbnails.js";

const pollMilliseconds = {busy: 1_000, blocked: 30_000};

/**
 * Returns a status line, `{element, refresh(), stop()}`. After `refresh`, it polls until no work remains.
 *
 * @param drives returns the names of the drives to follow
 * @param onProgress called when files may have been finished
 */
export function backlogNotice(drives, onProgress = () => {}) {
    // A screen reader shouldn't read out every count.
    const status = element("p", {class: "backlog", role: "status", "aria-live": "off", hidden: true});
    const lifetime = new AbortController();
    const idle = {thumbnails: 0, blocked: 0, scanning: 0};
    /** The drives of which the user sees only a part. */
    const refused = new Set();
    let last = idle;
    let timer = null;
    let isPolling = false;
    let isStale = false;

    async function count() {
        const total = {...idle};
        for (const drive of drives()) {
            if (refused.has(drive)) continue;
            try {
                const backlog = await send("GET", `drives/${drive}/backlog`, {signal: lifetime.signal, mayPrompt: false});
                for (const key in total) total[key] += backlog[key];
            } catch (error) {
                if (error.status !== 404) return last;
                refused.add(drive);
            }
        }
        return total;
    }

    async function refresh() {
        isStale = true;
        if (isPolling || lifetime.signal.aborted) return;
        clearTimeout(timer);
        [isPolling, isStale] = [true, false];
        const before = last;
        last = await count();
        if (lifetime.signal.aborted) return;
        const {thumbnails, blocked, scanning} = last;
        status.hidden = thumbnails === 0;
        status.textContent = `Preparing ${format.count(thumbnails, "preview")}…`;
        if (blocked < before.blocked || thumbnails === 0 && before.thumbnails > 0) retryThumbnails();
        if (thumbnails !== before.thumbnails || blocked < before.blocked || before.scanning) onProgress();
        timer = setTimeout(() => {
            isPolling = false;
            if (isStale || thumbnails || scanning) refresh();
            else if (blocked) timer = setTimeout(refresh, pollMilliseconds.blocked);
        }, pollMilliseconds.busy);
    }

    return {element: status, refresh, stop: () => lifetime.abort()};
}
