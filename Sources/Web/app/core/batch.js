// Sends many changes of files together, so that none waits for the answer to the one before.

import {problem, send} from "./api.js";

/** A slow server answers within seconds, and the page shows how far it is. */
const mostInRequest = 200;
/** Of the changes that may wait at the same time. */
export const mostTogether = 2 * mostInRequest;

let waiting = [];

/**
 * Changes a file. What is asked for in the same moment goes in one request.
 *
 * @param action `delete`, `move`, `copy`, `restore` or `delete-for-good`
 * @returns `{file, deleted_at}`, of which one is there, unless the file was deleted for good
 */
export function change(action, file, details = {}) {
    return new Promise((resolve, reject) => {
        if (waiting.length === 0) setTimeout(sendAll);
        waiting.push({change: {action, id: file.id, ...details}, resolve, reject});
    });
}

function sendAll() {
    const all = waiting;
    waiting = [];
    for (let start = 0; start < all.length; start += mostInRequest) {
        sendTogether(all.slice(start, start + mostInRequest));
    }
}

async function sendTogether(asked) {
    let results;
    try {
        ({results} = await send("POST", "batch", {body: {changes: asked.map(({change}) => change)}}));
    } catch (error) {
        for (const {reject} of asked) reject(error);
        return;
    }
    asked.forEach(({resolve, reject}, index) => {
        const result = results[index];
        if (result.problem) reject(problem(result.problem.status, result.problem));
        else resolve(result);
    });
}
