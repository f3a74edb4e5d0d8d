// Responses that early.js requests before main.js has loaded.

/** Pending responses by path. This is the only state that the two bundles share. */
const responses = globalThis.prefetched ??= new Map();

/** @returns `{response, json}`; the body is parsed right away, so that the first render can use it */
export function prefetch(path) {
    const pending = fetch(path, {credentials: "include"})
        .then(async response => ({response, json: await response.json()}));
    responses.set(path, pending);
    return pending;
}

/** Removes and returns a prefetched response, or returns undefined. */
export function takePrefetched(path) {
    const response = responses.get(path);
    responses.delete(path);
    return response;
}

export function hasPrefetched(path) {
    return responses.has(path);
}

export function clearPrefetched() {
    responses.clear();
}
