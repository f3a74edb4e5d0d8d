// Finds the files in what users drop, paste or choose, folders with everything in them.
//
// Each function returns batches of `{file, folders}`: a file with the names of the folders that it is in.
// An empty folder has no file. Batches keep the page alive, and let uploads begin while others are found.

import {pause} from "../core/api.js";

/** Systems leave these files in folders. Nobody wants them on another device. */
const litter = /^(\.DS_Store|\._.*|Thumbs\.db|desktop\.ini)$/;
const batchSize = 25;

/** Must be called while the event is dispatched: afterwards the browser forgets what was dropped. */
export function filesOfTransfer(transfer) {
    const items = [...transfer.items].filter(item => item.kind === "file");
    const entries = items.map(item => item.webkitGetAsEntry?.()).filter(Boolean);
    if (entries.length > 0) return walk(batches(entries), []);
    return batches([...transfer.files].map(file => ({file, folders: []})));
}

/** Those of a chosen folder know their path in it. */
export function filesOfInput(input) {
    const files = [...input.files].filter(file => !litter.test(file.name));
    return batches(files.map(file => (
        {file, folders: (file.webkitRelativePath || file.name).split("/").slice(0, -1)})));
}

/** Pasted pictures all have the name "image.png", so they get the time as their name. */
export function filesOfClipboard(clipboard) {
    const time = new Date().toLocaleString("sv").replaceAll(":", ".");
    return batches([...clipboard.files].map(file => {
        const isPicture = /^image\.\w+$/.test(file.name);
        const name = `Pasted ${time}${file.name.slice("image".length)}`;
        return {file: isPicture ? new File([file], name, file) : file, folders: []};
    }));
}

async function* batches(files) {
    for (let start = 0; start < files.length; start += batchSize) {
        yield files.slice(start, start + batchSize);
    }
}

/** Everything in some entries: their files first, and then their folders one by one. */
async function* walk(entries, folders) {
    const inner = [];
    for await (const some of entries) {
        const wanted = some.filter(entry => !litter.test(entry.name));
        inner.push(...wanted.filter(entry => entry.isDirectory));
        for await (const batch of batches(wanted.filter(entry => entry.isFile))) {
            const files = await Promise.all(batch.map(readFile));
            yield files.map(file => ({file, folders}));
            // Lets the browser draw and answer to clicks.
            await pause(0);
        }
    }
    for (const folder of inner) yield* walkFolder(folder, [...folders, folder.name]);
}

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

/** Browsers return about a hundred entries at a time, and none at the end. */
async function* entriesIn(folder) {
    const reader = folder.createReader();
    for (;;) {
        const some = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
        if (some.length === 0) return;
        yield some;
    }
}
