// Downloads: through the cache node if there is one, and otherwise by the browser itself from an edge.

import {readCached, suitsCacheNode} from "../api/cached-content.js";
import {downloadURL, readContent} from "../api/client.js";
import {save} from "../api/edges.js";
import {showError, toast} from "../components/toasts.js";
import {Semaphore} from "../uploads/semaphore.js";

/** Limits the memory that unverified files take. */
const permits = new Semaphore(2);
/** How long the browser has to start saving a blob. */
const blobLifetimeMilliseconds = 10_000;

/**
 * Returns the attributes of a link that downloads a file.
 *
 * @param {Item} file
 */
export function downloadAttributes(file) {
    const onclick = event => {
        if (!suitsCacheNode(file) && file.scan?.readable !== false) return;
        event.preventDefault();
        download(file);
    };
    return {href: downloadURL(file), download: file.name, onclick};
}

/**
 * Downloads a file, or a folder as a zip archive.
 *
 * @param {Item} file
 */
export async function download(file, name = file.name) {
    if (file.scan?.readable === false) {
        // The verdict may have changed since the list was loaded. If it hasn't, a browser's own download
        // would fail without the server's explanation.
        const error = await readContent(downloadURL(file), async () => null, {headers: {Range: "bytes=0-0"}}).catch(error => error);
        if (error?.status === 403) return showError(error, `Couldn’t download “${name}”`);
    }
    const cancellation = new AbortController();
    const {signal} = cancellation;
    const blob = suitsCacheNode(file) && await permits.run(async () => {
        const text = `Downloading “${name}”…`;
        const close = toast(text, {kind: "busy", action: {text: "Cancel", run: () => cancellation.abort()}});
        const onProgress = fraction => close.setText(`${text} ${Math.floor(fraction * 10) * 10}%`);
        return readCached(file, {signal, onProgress}).finally(close);
    }, signal);
    if (signal.aborted) return;
    if (!blob) return save(downloadURL(file), name);
    const href = URL.createObjectURL(blob);
    Object.assign(document.createElement("a"), {href, download: name}).click();
    setTimeout(() => URL.revokeObjectURL(href), blobLifetimeMilliseconds);
}
