// Hash-based routing: `#/files/ada/photos` is the view "files" with the path `ada/photos`.

/** The decoded segments of the current route. The first one names the view. */
export function currentRoute() {
    const segments = location.hash.replace(/^#\/?/, "").split("/").filter(segment => segment !== "");
    try {
        return segments.map(decodeURIComponent);
    } catch {
        return [];
    }
}

export function linkTo(...segments) {
    return "#/" + segments.map(encodeURIComponent).join("/");
}

/** The route of a file or folder, by its API path such as `ada/photos/a.jpg`. */
export function linkToPath(path) {
    return linkTo("files", ...path.split("/"));
}

/**
 * The route of a file or folder by its ID. Unlike a path, it is the same for everyone who has access.
 *
 * @param {{id: string}} options
 */
export function linkToFile({id}) {
    return linkTo("files", id).replace("%3A", ":");
}

export function navigate(link, {replace = false} = {}) {
    if (!replace) {
        location.hash = link;
        return;
    }
    history.replaceState(null, "", link);
    dispatchEvent(new HashChangeEvent("hashchange"));
}

/**
 * Puts an item's ID in the address bar, unless the user has left `route`. A drive's name is as good as its ID.
 *
 * @param {Item} file
 */
export function showAddress(file, route) {
    if (location.hash !== route || route === linkToFile(file) || !/[/:]/.test(file.path)) return;
    history.replaceState(history.state, "", linkToFile(file));
}
