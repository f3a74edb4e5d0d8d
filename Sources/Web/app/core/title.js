// The title of the tab: how far the uploads are, and which place is shown.

import {visible} from "./dom.js";

let place = "";
let progress = null;

export function showPlaceInTitle(name) {
    place = visible(name);
    write();
}

/** @param share from 0 to 1; null while nothing is uploaded */
export function showProgressInTitle(share) {
    progress = share;
    write();
}

function write() {
    const percent = progress === null ? "" : `${Math.floor(progress * 100)} % · `;
    document.title = `${percent}${place} – Holdfast`;
}
