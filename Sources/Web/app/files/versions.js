// The version history dialog.

import * as drive from "../api/drive.js";
import {confirmAction, openDialog} from "../components/dialog.js";
import {PagedList, pageSize} from "../components/paged-list.js";
import {toast, showError} from "../components/toasts.js";
import {button, element, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {canEdit, canShare} from "../core/roles.js";
import {authorOf} from "./cells.js";
import {downloadAttributes} from "./downloads.js";
import {DriveViewer} from "./drive-viewer.js";
import {viewerOf} from "./file-types.js";
import {retentionNote} from "./retention.js";
import {isBlocked, scanBadge} from "./scan.js";

/** @param {Item} file */
export async function showVersions(file, feed) {
    /** @param {Version} version */
    const restore = async version => {
        if (await restoreVersion(file, version, feed)) opened.close(null);
    };
    /** @param {Version | null} [version] */
    const remove = async version => {
        const what = version ? `the version from ${format.exactDate(version.uploaded_at)}` : "all previous versions";
        if (!await confirmAction(`Delete ${what}?`, "This can’t be undone.", "Delete permanently")) return;
        try {
            await drive.deleteVersions(file, version);
        } catch (error) {
            showError(error, `Couldn’t delete ${what}`);
            return;
        }
        opened.close(null);
        await showVersions(file, feed);
    };
    const viewer = new DriveViewer({onShow: () => {}, onClose: () => viewer.hide()});
    /** @param {Version} version */
    const rowOf = version => createRow(version,
        openButton(file, version, viewer),
        canEdit(file) && button("Restore", () => restore(version), {icon: "restore",
            "aria-label": `Restore the version from ${format.exactDate(version.uploaded_at)}`}),
        canShare(file) && iconButton("trash", `Delete the version from ${format.exactDate(version.uploaded_at)}`,
            () => remove(version)));
    const list = element("ul", {class: "plain-list"});
    const pages = new PagedList({
        read: cursor => drive.versionsOf(file, {limit: pageSize, cursor}),
        show: older => list.replaceChildren(
            createRow(/** @type {FullItem} */ (file), element("span", {class: "tag"}, "Current")), ...older.map(rowOf)),
    });
    try {
        file = await drive.get(file.id);
        await pages.reload();
    } catch (error) {
        showError(error, `Couldn’t load the version history of “${file.name}”`);
        return;
    }
    const versions = pages.items;
    const opened = openDialog({
        title: `Version history of “${file.name}”`, kind: "versions",
        content: [
            list, pages.more,
            element("p", {class: "hint"}, versions.length === 0
                ? ["No previous versions. ", retentionNote(time => `Previous versions are kept for ${time}.`)]
                : canEdit(file) && "When you restore a version, the current one stays in the history."),
        ],
        buttons: canShare(file) && versions.length > 1
            ? [button("Delete all previous versions", () => remove(null))] : [],
    });
}

/**
 * @param {Item} file
 * @param {Version} version
 * @returns whether the version is now the current one
 */
export async function restoreVersion(file, version, feed) {
    try {
        feed.publish({kind: "changed", file: await drive.restoreVersion(file, version)});
        toast(`Restored the version from ${format.exactDate(version.uploaded_at)}`);
        return true;
    } catch (error) {
        showError(error, "Couldn’t restore this version");
        return false;
    }
}

/**
 * A button that previews a version, or downloads it if there is no preview.
 *
 * @param {Item} file
 * @param {Version} version
 */
function openButton(file, version, viewer) {
    const older = {...file, size: version.size, version_id: version.version_id, scan: version.scan, isOlder: true};
    const label = `the version from ${format.exactDate(version.uploaded_at)}`;
    if (viewerOf(file) === null && !isBlocked(older)) {
        return element("a", {class: "button plain", "aria-label": `Download ${label}`, ...downloadAttributes(older)},
            "Download");
    }
    return button("Open", () => viewer.show(older, [older]), {"aria-label": `Open ${label}`});
}

/** @param {FullItem | Version} version */
function createRow(version, ...actions) {
    const [face, name] = authorOf(version);
    return element("li", {}, face,
        element("div", {}, element("strong", {}, format.exactDate(version.uploaded_at)),
            element("small", {}, name, ` · ${format.size(version.size)}`), scanBadge(version.scan)),
        actions);
}
