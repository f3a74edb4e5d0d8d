// Tells users when a link reveals where their photos were taken.

import {send} from "../api/client.js";
import {element} from "../core/dom.js";
import * as format from "../core/format.js";
import {isPhoto} from "../files/file-types.js";

const unknown = {with_location: 0, complete: false};

/** @param {Item} file */
const countLocations = file => send("GET", `files/${file.id}/locations`).catch(() => unknown);

/**
 * Returns "" if there is nothing to say.
 *
 * @param {typeof unknown} typeof
 */
function describeLocations({with_location: count, complete}) {
    if (count === 0) return complete ? "" : "Photos may contain the location where they were taken";
    return `${complete ? "" : "At least "}${format.count(count, "photo contains", "photos contain")} `
        + `the location where ${count === 1 ? "it was" : "they were"} taken`;
}

/**
 * Like `describeLocations`, for a file or folder. It never fails.
 *
 * @param {Item} file
 */
export async function locationsIn(file) {
    if (file.kind !== "folder" && !isPhoto(file)) return "";
    const found = await countLocations(file);
    return isPhoto(file) && found.with_location > 0
        ? "This file contains the location where it was taken" : describeLocations(found);
}

/** @param pending a text or its promise, for which no dialog has to wait */
export function locationNotice(pending) {
    const notice = element("p", {class: "location-notice", role: "note", hidden: true});
    Promise.resolve(pending).then(text => {
        if (text) Object.assign(notice, {hidden: false, textContent: `${text}.`});
    });
    return notice;
}
