// How long deleted files and previous versions are kept.

import {rules} from "../api/sharing.js";
import {element} from "../core/dom.js";
import * as format from "../core/format.js";

/** Returns an element that shows `sentence(time)` once the setting is known. It is only a hint, and may stay empty. */
export function retentionNote(sentence) {
    const note = element("span");
    rules().then(({retention_days: days}) => { note.textContent = sentence(format.count(days, "day")); }, () => {});
    return note;
}
