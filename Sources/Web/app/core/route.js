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

/** The route of a file or folder by its ID. Unlike a path, it is the same for everyone who has access. */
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
