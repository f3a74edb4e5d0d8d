// The user's favorites, and the stars that mark them in lists.

import {send} from "../api/client.js";
import {showError} from "../components/toasts.js";
import {element, icon, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";

let ids = new Set();

/** Dispatches `change` after the user has added or removed favorites in this tab. */
export const favoriteEvents = new EventTarget();

/** @returns `{files, unavailable}` */
export async function loadFavorites(options) {
    const response = await send("GET", "favorites", options);
    ids = new Set(response.files.map(file => file.id));
    updateMarks();
    return response;
}

/**
 * A star that is visible while the file is a favorite.
 *
 * @param {Item} file
 */
export function favoriteMark(file) {
    return element("span", {class: "favorite", role: "img", "aria-label": "Starred", "data-id": file.id,
        hidden: !ids.has(file.id)}, icon("star"));
}

/** @param {Item} file */
export function favoriteButton(file) {
    return iconButton("star", "Star", () => setFavorites([file], !ids.has(file.id)),
        {"data-stars": file.id, "aria-pressed": String(ids.has(file.id))});
}

/** @param {Item[]} files */
export function favoriteMenuItem(files) {
    const isAdding = !files.every(file => ids.has(file.id));
    return {text: isAdding ? "Star" : "Unstar", icon: "star", isMenuOnly: true,
        run: () => setFavorites(files, isAdding)};
}

/** @param {Item[]} files */
async function setFavorites(files, isAdding) {
    try {
        for (const {id} of files) {
            await send(isAdding ? "PUT" : "DELETE", `favorites/${id}`);
            if (isAdding) ids.add(id);
            else ids.delete(id);
            updateMarks();
        }
    } catch (error) {
        showError(error, `Couldn’t ${isAdding ? "star" : "unstar"} ${format.items(files)}`);
    }
    favoriteEvents.dispatchEvent(new Event("change"));
}

function updateMarks() {
    for (const mark of document.querySelectorAll(".favorite")) mark.hidden = !ids.has(mark.dataset.id);
    for (const star of document.querySelectorAll("[data-stars]")) star.setAttribute("aria-pressed", ids.has(star.dataset.stars));
}
