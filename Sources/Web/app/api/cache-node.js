// The cache node that the edges assign to this network. It isn't trusted: it gets signed URLs, never the cookie.

/** How long the node is avoided after a failure. */
const cooldownMilliseconds = 300_000;
/** How long the node may take to respond, or to send the next part of a file. */
export const stallMilliseconds = 10_000;

let isAssigned = false;
let cooldownEnd = 0;

/** Records whether a successful response of the files API names a cache node. */
export function noteCacheNode(response) {
    isAssigned = response.headers.has("Holdfast-Cache-Node");
}

/** Whether there is a cache node that hasn't failed recently. */
export function hasCacheNode() {
    return isAssigned && Date.now() >= cooldownEnd;
}

export function avoidCacheNode() {
    cooldownEnd = Date.now() + cooldownMilliseconds;
}
