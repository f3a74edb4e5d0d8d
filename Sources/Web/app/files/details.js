// An item's details: its preview, access, versions, locks, properties and activity.

import {send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {accessTo} from "../api/sharing.js";
import {openDialog} from "../components/dialog.js";
import {button, element, icon, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {folderName, locationOf} from "../core/locations.js";
import {faceOf, nameOf} from "../core/display-names.js";
import {canEdit, canLink, canRead, canShare, titleOfRole} from "../core/roles.js";
import {linkToPath} from "../core/route.js";
import {isActive, titleOfLink} from "../sharing/links.js";
import {authorOf} from "./cells.js";
import {hasThumbnail, iconOf} from "./file-types.js";
import {changedAt} from "./sorting.js";
import {thumbnailOf} from "./thumbnails.js";
import {restoreVersion} from "./versions.js";

const verbs = {
    created: "Added", changed: "Edited", renamed: "Renamed", moved: "Moved", deleted: "Deleted", restored: "Restored",
};
const maxVersions = 3;

/**
 * Shows an item's details in a dialog, which any action closes.
 *
 * @param {Item} file
 */
export function showDetails(file, options) {
    const details = new Details([file], options);
    const {close} = openDialog({title: titleOf(file), kind: "details", content: details.element});
    details.element.addEventListener("click", ({target}) => /** @type {Element} */ (target).closest("a, button") && close(null),
        true);
    return details.load();
}

/** Options: `actions`, `share(file)`, and in a panel `close()`. It sends no request before `load`. */
export class Details {
    element = element("div", {tabindex: -1});
    #file;
    #options;
    #loads = 0;

    /** @param {Item[]} files */
    constructor(files, options) {
        this.#options = options;
        [this.#file] = files;
        if (files.length === 1) this.#show(this.#file);
        else if (files.length === 0) this.element.append(this.#title("info", "Details", "Select a file or folder."));
        else this.element.append(this.#title("copy", format.items(files), format.totalSize(files)));
    }

    async load() {
        const number = this.#loads += 1;
        const failure = error => element("p", {class: "problem"}, error.message);
        let file = this.#file;
        let sections;
        try {
            // Listings omit some members.
            file = {shared: file.shared, ...await drive.get(file.id)};
            if (!this.element.isConnected) return;
            // The list learns of a deletion a moment later.
            sections = file.status === "deleted" ? [element("p", {class: "hint"}, "This item is in the trash.")]
                : await Promise.all([access, versions, locks, properties, activity]
                    .map(load => load(/** @type {FullItem} */ (file), this.#options).catch(failure)));
        } catch (error) {
            sections = [failure(error)];
        }
        if (number === this.#loads) this.#show(file, sections);
    }

    /** @param {Item} file @param {Child[] | null} sections */
    #show(file, sections = null) {
        const buttons = () => [...this.element.querySelectorAll("button, a")];
        const focused = buttons().find(control => control === document.activeElement);
        this.element.setAttribute("aria-busy", !sections);
        this.element.replaceChildren(...[
            this.#options.close && this.#title(iconOf(file), titleOf(file), format.size(file.size)),
            hasThumbnail(file) && element("div", {class: "tile-preview"}, sections && thumbnailOf(file, "medium")),
            ...sections ?? []].filter(Boolean));
        if (focused) (buttons().find(control => control.isEqualNode(focused)) ?? this.element).focus();
    }

    #title(iconName, title, detail) {
        return element("div", {class: "entry details-title"}, icon(iconName),
            element("div", {}, element("h2", {}, title), element("small", {}, detail)),
            iconButton("close", "Close details", this.#options.close));
    }
}

/** @param {FullItem} file */
async function access(file, {share}) {
    const {grants, links, inherited, complete} = await accessTo(file);
    /** @param {{through?: Item}} options */
    const source = ({through = file}) => through.id !== file.id && `Through “${folderName(through)}”`;
    /** @param {API.Grant | Link} grant */
    const expiry = ({expires_at: time}) => time && `Expires ${format.day(time)}`;
    return section("Who has access", canLink(file) && action("Manage", "Manage access", () => share(file)), [
        entry(faceOf(file.owner), nameOf(file.owner), ["Owner"]),
        !canShare(file) && entry(symbol("user"), "You", [titleOfRole(file.role)]),
        ...grants.map(grant => entry(faceOf(grant.username), nameOf(grant.username),
            [titleOfRole(grant.role), source(grant), expiry(grant)])),
        ...[...links, ...inherited].filter(isActive).map(link => entry(symbol(canRead(link) ? "link" : "request"),
            titleOfLink(link), [source(link), link.password && "Password", expiry(link)])),
        !complete && element("p", {class: "hint"}, "Others may have access too"),
    ]);
}

/** @param {FullItem} file */
async function versions(file, {actions}) {
    if (file.kind === "folder") return null;
    const {items: older} = await drive.versionsOf(file, {limit: maxVersions});
    /** @param {FullItem | Version} version */
    const control = version => !("replaced_at" in version) ? element("span", {class: "tag"}, "Current")
        : canEdit(file) && action("Restore", `Restore the version from ${format.exactDate(version.uploaded_at)}`,
            () => restoreVersion(file, version, actions.feed));
    return section("Version history",
        older.length > 0 && action("See all", "See all versions", () => actions.showVersions(file)),
        [file, ...older].slice(0, maxVersions).map(version => entry(...authorOf(version),
            [format.date(version.uploaded_at), format.size(version.size)], control(version))));
}

/**
 * Includes the locks within a folder, which its row doesn't show.
 *
 * @param {Item} file
 */
async function locks(file, {actions}) {
    const held = canEdit(file) ? await drive.locksOf(file) : [];
    return held.length > 0 && section("Locks", action("See all", "See all locks", () => actions.showLocks(file)),
        [...new Set(held.map(lock => lock.locked_by))].map(name => entry(faceOf(name), nameOf(name), [])));
}

/** @param {FullItem} file */
async function properties(file) {
    const folder = file.path.split("/").slice(0, -1).join("/");
    return section("Properties", null, element("dl", {}, [
        ["Size", format.size(file.size)],
        file.kind === "folder"
            && ["Contains", `${format.count(file.files, "file")}, ${format.count(file.folders, "folder")}`],
        folder && ["Location", element("a", {href: linkToPath(folder)}, locationOf(file))],
        ["Modified", format.fullDate(changedAt(file))], ["Added", format.fullDate(file.created_at)],
    ].filter(Boolean).flatMap(([term, value]) => [element("dt", {}, term), element("dd", {}, value)])));
}

/** @param {Item} file */
async function activity(file) {
    const {entries, complete} = await send("GET", `files/${file.id}/activity`);
    return entries.length > 0 && section("Activity", null, [
        ...entries.map(({action: verb, username, time}) =>
            entry(faceOf(username), [`${verbs[verb]} by `, nameOf(username)], [format.fullDate(time)])),
        !complete && element("p", {class: "hint"}, "Earlier activity isn’t shown"),
    ]);
}

/** @param {Item} file */
function titleOf(file) {
    return /[/:]/.test(file.path) ? file.name : folderName(file);
}

function section(title, control, content) {
    return element("section", {}, element("div", {class: "entry"}, element("h3", {}, title), control), content);
}

/** @param {Child} face @param {Children} text @param {Child} control */
function entry(face, text, notes, control = null) {
    return element("div", {class: "entry"}, face,
        element("p", {}, text, element("small", {}, notes.filter(Boolean).join(" · "))), control);
}

function action(text, label, run) {
    return button(text, run, {kind: "quiet", "aria-label": label});
}

function symbol(name) {
    return element("span", {class: "avatar soft"}, icon(name));
}
