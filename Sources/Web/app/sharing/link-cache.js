// Moves the content of a link's page to the visitor's cache node. The HTML names only the edge, so the page works even
// if the node doesn't.

/** The edge's URL of each image or player that was moved. */
const edgeURLs = new WeakMap();
/** The node's origin once it has passed the probe. */
let cacheOrigin = "";

/** Loads an image through the node. Unlike a fetch, that shows success without CORS. */
function probe(origin) {
    return new Promise(resolve => Object.assign(new Image(), {
        onload: () => resolve(true), onerror: () => resolve(false), src: `${origin}/ui/favicon.svg`,
    }));
}

/** If the node works, moves the download link, the images that haven't loaded, and the players that haven't played. */
export async function useCacheNode(origin, page) {
    if (!await probe(origin)) return;
    cacheOrigin = origin;
    for (const link of page.querySelectorAll('.title a[href$="?download"]')) {
        link.href = origin + link.getAttribute("href");
    }
    for (const media of page.querySelectorAll("img:is(.thumbnail, .cover), .preview > :is(img, video, audio)")) {
        if (media.complete || media.paused === false || media.currentTime > 0) continue;
        loadThroughCache(media, media.getAttribute("src"));
    }
}

/** Sets the source of an image or player, and returns it. */
export function loadThroughCache(media, path) {
    if (cacheOrigin) edgeURLs.set(media, path);
    return Object.assign(media, {src: cacheOrigin + path});
}

/** Moves an image or player that has failed back to the edge. Returns `false` if it was there already. */
export function retryAtEdge(media) {
    if (!edgeURLs.has(media)) return false;
    media.src = edgeURLs.get(media);
    return edgeURLs.delete(media);
}
