// Batches file operations, so that they don't take one round trip each.

import {backOff, maxBusyRetries, problem, reauthenticate, scaled, send} from "./client.js";

/** Small enough that a slow server responds within seconds and progress keeps moving. */
const maxBatchSize = 200;
/** How many operations callers should have in flight. */
export const maxPendingChanges = 2 * maxBatchSize;

let pending = [];

/**
 * Applies an operation to a file. Operations that are requested in the same task share a request.
 *
 * @param action `delete`, `move`, `copy`, `restore` or `delete-permanently`
 * @param {Item} file
 * @returns {Promise<{file?: Item, deleted_at?: string}>} `{file}` or `{deleted_at}`, or neither after a permanent
 * deletion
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

/** Sends the operations in as many parts as the server's load requires, and repeats those that it was too busy for. */
async function sendBatch(left) {
    for (let retries = 0, mayPrompt = true; left.length > 0;) {
        const batch = left.splice(0, scaled(maxBatchSize));
        let results;
        try {
            ({results} = await send("POST", "batch", {body: {changes: batch.map(({change}) => change)}}));
        } catch (error) {
            for (const {reject} of [...batch, ...left]) reject(error);
            return;
        }
        // Deleting permanently needs a recent sign-in, which each operation reports for itself.
        const errors = results.map(result => "problem" in result ? problem(result.problem.status, result.problem) : null);
        const needsPassword = error => error?.kind === "reauthentication-required";
        const isConfirmed = mayPrompt && errors.some(needsPassword) && await reauthenticate();
        if (errors.some(needsPassword)) mayPrompt = false;
        const refused = [];
        batch.forEach((entry, index) => {
            const result = results[index];
            const error = errors[index];
            if (isConfirmed && needsPassword(error) || error?.isBusy && retries < maxBusyRetries) refused.push(entry);
            else if (error) entry.reject(error);
            else entry.resolve(result);
        });
        if (results.some(result => !("problem" in result))) retries = 0;
        left.unshift(...refused);
        if (refused.length > 0 && !isConfirmed) await backOff({}, retries++);
    }
}
