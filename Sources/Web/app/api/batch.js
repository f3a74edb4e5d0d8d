// Batches file operations, so that they don't take one round trip each.

import {problem, send} from "./client.js";

/** Small enough that a slow server responds within seconds and progress keeps moving. */
const maxBatchSize = 200;
/** How many operations callers should have in flight. */
export const maxPendingChanges = 2 * maxBatchSize;

let pending = [];

/**
 * Applies an operation to a file. Operations that are requested in the same task share a request.
 *
 * @param action `delete`, `move`, `copy`, `restore` or `delete-permanently`
 * @returns `{file}` or `{deleted_at}`, or neither after a permanent deletion
 */
export function change(action, file, details = {}) {
    return new Promise((resolve, reject) => {
        if (pending.length === 0) setTimeout(flush);
        pending.push({change: {action, id: file.id, ...details}, resolve, reject});
    });
}

function flush() {
    const all = pending;
    pending = [];
    for (let start = 0; start < all.length; start += maxBatchSize) {
        sendBatch(all.slice(start, start + maxBatchSize));
    }
}

async function sendBatch(batch) {
    let results;
    try {
        ({results} = await send("POST", "batch", {body: {changes: batch.map(({change}) => change)}}));
    } catch (error) {
        for (const {reject} of batch) reject(error);
        return;
    }
    batch.forEach(({resolve, reject}, index) => {
        const result = results[index];
        if (result.problem) reject(problem(result.problem.status, result.problem));
        else resolve(result);
    });
}
