// Enumerates dropped, pasted or chosen files, including the content of folders.
//
// Each function yields batches of `{file, folders}`, where `folders` is the file's relative directory. An empty folder
// has a null `file`. Batching keeps the app responsive and lets uploads start during enumeration.

import {sleep} from "../api/client.js";

/** Operating system metadata, which isn't uploaded. */
const systemFiles = /^(\.DS_Store|\._.*|Thumbs\.db|desktop\.ini)$/;
const batchSize = 25;

/** Call this during the drop event. Afterwards the browser clears the transfer. */
export function filesOfTransfer(transfer) {
    const items = [...transfer.items].filter(item => item.kind === "file");
    const entries = items.map(item => item.webkitGetAsEntry?.()).filter(Boolean);
    if (entries.length > 0) return walk(batches(entries), []);
    return batches([...transfer.files].map(file => ({file, folders: []})));
}

export function filesOfInput(input) {
    const files = [...input.files].filter(file => !systemFiles.test(file.name));
    return batches(files.map(file => (
        {file, folders: (file.webkitRelativePath || file.name).split("/").slice(0, -1)})));
}

/** Pasted images are all named "image.png", so they are renamed after the current time. */
export function filesOfClipboard(clipboard) {
    if ([...clipboard.items].some(item => item.webkitGetAsEntry?.()?.isDirectory)) return filesOfTransfer(clipboard);
    const time = new Date().toLocaleString("sv").replaceAll(":", ".");
    return batches([...clipboard.files].map(file => {
        const isImage = /^image\.\w+$/.test(file.name);
        const name = `Pasted ${time}${file.name.slice("image".length)}`;
        return {file: isImage ? new File([file], name, file) : file, folders: []};
    }));
}

async function* batches(files) {
    for (let start = 0; start < files.length; start += batchSize) {
        yield files.slice(start, start + batchSize);
    }
}

/** Yields the files among the entries, and then descends into the folders. */
async function* walk(entries, folders) {
    const inner = [];
    for await (const some of entries) {
        const wanted = some.filter(entry => !systemFiles.test(entry.name));
        inner.push(...wanted.filter(entry => entry.isDirectory));
        for await (const batch of batches(wanted.filter(entry => entry.isFile))) {
            const files = await Promise.all(batch.map(readFile));
            yield files.map(file => ({file, folders}));
            // Yield to the browser for rendering and input.
            await sleep(0);
        }
    }
    for (const folder of inner) yield* walkFolder(folder, [...folders, folder.name]);
}

/** @param {FileSystemDirectoryEntry} folder */
async function* walkFolder(folder, path) {
    let isEmpty = true;
    for await (const batch of walk(entriesIn(folder), path)) {
        isEmpty = false;
        yield batch;
    }
    if (isEmpty) yield [{file: null, folders: path}];
}

function readFile(entry) {
    return new Promise((resolve, reject) => entry.file(resolve, reject));
}

/**
 * `readEntries` returns about 100 entries at a time, and none at the end.
 *
 * @param {FileSystemDirectoryEntry} folder
 */
async function* entriesIn(folder) {
    const reader = folder.createReader();
    for (;;) {
        const some = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
        if (some.length === 0) return;
        yield some;
    }
}
