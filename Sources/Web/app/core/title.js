// The tab's title: upload progress and the current location.

import {visible} from "./dom.js";

let title = "";
let progress = null;

export function setTitle(name) {
    title = visible(name);
    write();
}

/** @param fraction from 0 to 1, or null while nothing is uploading */
export function setTitleProgress(fraction) {
    progress = fraction;
    write();
}

function write() {
    const percent = progress === null ? "" : `${Math.floor(progress * 100)}% · `;
    document.title = `${percent}${title} – Holdfast`;
}
