// The cells that all lists of files share.

import {element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {ownDrivePath} from "../core/locations.js";
import {faceOf, nameOf} from "../core/display-names.js";
import {linkToPath} from "../core/route.js";
import {downloadAttributes} from "./downloads.js";
import {favoriteMark} from "./favorites.js";
import {viewerOf} from "./file-types.js";
import {splitEnding} from "./names.js";
import {isBlocked, scanBadge} from "./scan.js";

/**
 * Links to folders and previewable files open them. Other links download.
 *
 * @param {Item} file
 * @param summary replaces the other columns in a narrow list
 */
export function nameCell(file, summary) {
    // The viewer explains why a file is blocked, whereas a download would only fail.
    const opensInApp = file.kind === "folder" || viewerOf(file) !== null || isBlocked(file);
    const link = element("a", {
        ...(opensInApp ? {href: linkToPath(file.path)} : downloadAttributes(file)),
        tabindex: -1, draggable: "false", title: file.name, "aria-label": file.name,
    }, splitEnding(file.name).map(part => element("span", {}, part)));
    return element("div", {class: "names"},
        element("div", {class: "file-name"}, link, sharingMarks(file), favoriteMark(file)),
        scanBadge(file.scan) ?? (file.damaged ? element("small", {class: "lock"}, "Damaged. Upload it again")
            : file.locked_by ? element("small", {class: "lock"}, "Locked by ", nameOf(file.locked_by))
            : element("small", {}, summary)),
        file.snippet ? snippetLine(file.snippet) : null);
}

/**
 * The text before the first match is a box of its own, which loses its start if the line is too narrow.
 *
 * @param {API.SnippetPart[]} pieces
 */
function snippetLine(pieces) {
    const nodes = pieces.map(({text, match}) => match ? element("mark", {}, text) : text);
    // An ordinary space at the end would move to the other side, since the box has the opposite direction.
    const before = nodes.splice(0, pieces.findIndex(({match}) => match)).join("").replace(/ $/, "\u00a0");
    return element("div", {class: "snippet", dir: "auto"},
        before.trim() !== "" && element("span", {class: "before"}, element("span", {}, before)), element("span", {}, nodes));
}

/** Resolves after the first rows have been painted, and is null from then on. */
let firstPaint;

/** The first rows get their dates a frame late, because the first use of `Intl` takes 80 ms on a slow device. */
export function dateCell(time) {
    const cell = element("span");
    const fill = () => Object.assign(cell, {title: format.fullDate(time), textContent: format.date(time)});
    if (firstPaint === null) return fill();
    firstPaint ??= new Promise(resolve => requestAnimationFrame(() => setTimeout(resolve)))
        .then(() => { firstPaint = null; });
    firstPaint.then(fill);
    return cell;
}

/**
 * The face and the name of whoever stored a file or version. A guest can't borrow a user's face.
 *
 * @param {Item | Version} file
 * @returns {[HTMLElement, HTMLElement]}
 */
export function authorOf(file, size = "") {
    return file.sent_by
        ? [element("span", {class: `avatar soft ${size}`}, icon("user")), element("span", {}, format.author(file))]
        : [faceOf(format.author(file), size), nameOf(format.author(file))];
}

/** @param {Item} file */
export function isByOthers(file) {
    return Boolean(file.sent_by) || file.uploaded_by !== ownDrivePath();
}

/** @param {Item} file */
function sharingMarks({shared, has_links: hasLinks}) {
    if (!shared && !hasLinks) return null;
    const title = !hasLinks ? "Shared" : shared ? "Shared with users and by link" : "Shared by link";
    return element("span", {class: "marks", role: "img", "aria-label": title, title},
        shared ? icon("users") : null, hasLinks ? icon("link") : null);
}
