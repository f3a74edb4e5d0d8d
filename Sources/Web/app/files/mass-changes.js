// Warns that a device has rewritten or deleted a large share of a drive, and leads to the rewind.

import {driveOf, get} from "../api/drive.js";
import {markRead} from "../api/sharing.js";
import {showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {titleOfRoot} from "../core/locations.js";
import {fullName, nameOf} from "../core/display-names.js";
import {ownDeletions} from "./actions.js";
import {showRewind} from "./rewind.js";

const maxBanners = 2;

/** @typedef {InboxEntry & {mass_change: {}}} MassChange */

/**
 * Keeps a banner in `area` for each unread warning.
 *
 * @param {Me} user
 */
export function showMassChanges(area, received, user) {
    const unread = received.notifications.filter(({mass_change: change, read}) => change && !read);
    const own = unread.filter(warning => wasHere(warning, user));
    if (own.length > 0) dismiss(own, received);
    const shown = unread.filter(warning => !own.includes(warning)).slice(0, maxBanners);
    for (const banner of [...area.children]) if (!shown.some(({id}) => id === banner.dataset.id)) banner.remove();
    for (const warning of shown) {
        // The numbers grow while the device continues. That must not take the focus, or be announced again.
        const banner = area.querySelector(`[data-id="${warning.id}"]`) ?? area.appendChild(
            element("div", {class: "notice", role: "alert", "data-id": warning.id}, icon("rewind"),
                element("p", {"aria-live": "off"}),
                element("div", {}, rewindButton(warning, received, "primary"),
                    button("Dismiss", () => dismiss([warning], received), {kind: "quiet"}))));
        banner.querySelector("p").replaceChildren(element("b", {}, damageOf(warning)), causeOf(warning));
    }
}

/** @param {MassChange} change */
export function damageOf({name, mass_change: {changed, deleted}}) {
    const verbs = [changed > 0 && "rewritten", deleted > 0 && "deleted"].filter(Boolean).join(" or ");
    return `${format.count(changed + deleted, "file")} were ${verbs} in “${titleOfRoot(name)}”`;
}

/** @param {MassChange} change */
export function causeOf({mass_change: {username, device, rewind_to: time}}) {
    return element("span", {}, nameOf(username, fullName), device && ` · ${device}`, ` · ${format.date(time)}`);
}

/** @param {MassChange} warning @param {string} [kind] */
export function rewindButton(warning, received, kind) {
    const options = {to: warning.mass_change.rewind_to, onDone: () => dismiss([warning], received)};
    return button("Preview rewind", () => get(warning.file_id).then(root => showRewind(root, options), showError), {kind});
}

/** @param {InboxEntry[]} warnings */
function dismiss(warnings, received) {
    markRead(warnings).then(() => received.refresh()).catch(showError);
}

/**
 * Whether it began and ended with deletions in this tab, which has offered to undo them.
 *
 * @param {MassChange} change
 * @param {Me} user
 */
function wasHere({file_id: id, time: last, mass_change: {username, rewind_to: before}}, user) {
    const first = new Date(Date.parse(before) + 1).toISOString();
    return username === user.username && [first, last].every(time =>
        ownDeletions.some(({drive, since, until}) => drive === driveOf({id}) && since <= time && time <= until));
}
