// The versions of a file: what it had before, for 30 days.

import {downloadURL} from "../core/api.js";
import * as drive from "../core/drive.js";
import {button, element, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {mayChange, mayShare} from "../core/roles.js";
import {ask, openDialog} from "../parts/dialog.js";
import {notify, report} from "../parts/notices.js";
import {viewerOf} from "./kinds.js";
import {Viewer} from "./viewer.js";

export async function showVersions(file, feed) {
    let versions;
    try {
        versions = await drive.versionsOf(file);
    } catch (error) {
        report(error, `The versions of “${file.name}” can’t be shown`);
        return;
    }
    const restore = async version => {
        try {
            feed.report({kind: "changed", file: await drive.restoreVersion(file, version)});
            notify(`“${file.name}” is as it was on ${format.exactDate(version.uploaded_at)}`);
            opened.close(null);
        } catch (error) {
            report(error, "The version was not restored");
        }
    };
    const remove = async version => {
        const what = version ? `the version of ${format.exactDate(version.uploaded_at)}` : "all old versions";
        const answer = await ask(`Delete ${what}?`, element("p", {}, "This can’t be undone."), [
            {text: "Cancel", outcome: null},
            {text: "Delete permanently", outcome: "delete", kind: "primary danger"},
        ]);
        if (answer !== "delete") return;
        try {
            await drive.deleteVersions(file, version);
        } catch (error) {
            report(error, `Couldn’t delete ${what}`);
            return;
        }
        opened.close(null);
        await showVersions(file, feed);
    };
    const latest = makeRow(file.updated_at, file.uploaded_by, file.size,
        element("span", {class: "tag"}, "Latest"));
    const viewer = new Viewer({onShow: () => {}, onClose: () => viewer.hide()});
    const older = versions.map(version => makeRow(version.uploaded_at, version.uploaded_by, version.size,
        makeLook(file, version, viewer),
        mayChange(file) && button("Restore", () => restore(version), {icon: "restore",
            "aria-label": `Restore the version of ${format.exactDate(version.uploaded_at)}`}),
        mayShare(file) && iconButton("trash", `Delete the version of ${format.exactDate(version.uploaded_at)}`,
            () => remove(version))));
    const opened = openDialog({
        title: `Versions of “${file.name}”`, kind: "versions",
        content: [
            element("ul", {class: "plain-list"}, latest, older),
            element("p", {class: "hint"}, versions.length === 0
                ? "There are no older versions. When the file is replaced, the old one is kept for 30 days."
                : mayChange(file) && "Restoring keeps the latest version too."),
        ],
        buttons: mayShare(file) && versions.length > 1 ? [button("Delete all old versions", () => remove(null))] : [],
    });
}

/** Shows a version, or downloads it where the page can't show such files. */
function makeLook(file, version, viewer) {
    const older = {...file, size: version.size, version_id: version.version_id, isOlder: true};
    const label = `the version of ${format.exactDate(version.uploaded_at)}`;
    if (viewerOf(file) === null) {
        return element("a", {class: "button plain", "aria-label": `Download ${label}`, download: file.name,
            href: `${downloadURL(file)}&version_id=${version.version_id}`}, "Download");
    }
    return button("Open", () => viewer.show(older, [older]), {"aria-label": `Open ${label}`});
}

function makeRow(time, user, size, ...actions) {
    return element("li", {},
        element("div", {}, element("strong", {}, format.exactDate(time)),
            element("small", {}, `${user} · ${format.size(size)}`)),
        actions);
}
