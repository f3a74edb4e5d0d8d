// The place that the URL names: `#/files/ada/photos` is the view "files" with a path.

/** The parts of the current place, decoded. The first one names the view. */
export function currentRoute() {
    const words = location.hash.replace(/^#\/?/, "").split("/").filter(word => word !== "");
    try {
        return words.map(decodeURIComponent);
    } catch {
        return [];
    }
}

export function linkTo(...words) {
    return "#/" + words.map(encodeURIComponent).join("/");
}

/** The place of a file or folder, by its path in the API: `ada/photos/a.jpg`. */
export function linkToPath(path) {
    return linkTo("files", ...path.split("/"));
}

export function go(link, {replace = false} = {}) {
    if (!replace) {
        location.hash = link;
        return;
    }
    history.replaceState(null, "", link);
    dispatchEvent(new HashChangeEvent("hashchange"));
}
