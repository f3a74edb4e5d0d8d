// Loads the views and dialogs that the first screen doesn't need.

const url = new URL("deferred.js", import.meta.url);
let deferred = null;

/** @returns {Promise<typeof import("../deferred.js")>} */
export async function loadDeferred() {
    // Browsers cache a failed import by URL, so the retry needs a different one.
    return deferred ??= await import(url.href).catch(() => import(`${url}?${Date.now()}`));
}
