// The details panel: an item's size, location, access, versions and activity.

import {send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {grantsOn, linksTo} from "../api/sharing.js";
import {openDialog} from "../components/dialog.js";
import {button, element} from "../core/dom.js";
import * as format from "../core/format.js";
import {folderName, locationOf} from "../core/locations.js";
import {canRead, canShare, titleOfRole} from "../core/roles.js";
import {linkToPath} from "../core/route.js";
import {changedAt} from "./sorting.js";
import {thumbnailOf} from "./thumbnails.js";

const verbs = {
    created: "Added", changed: "Edited", renamed: "Renamed", moved: "Moved", deleted: "Deleted", restored: "Restored",
};

/** @param options `share(file)` and `showVersions(file)`, which open those dialogs */
export function showDetails(listed, {share, showVersions}) {
    // Listings omit some members.
    const loading = drive.get(listed.id);
    const close = () => opened.close(null);
    const action = (text, run) => button(text, () => {
        close();
        run(listed);
    });
    const section = (title, load) => {
        const body = element("div", {"aria-busy": "true"}, element("p", {class: "hint"}, "Loading…"));
        loading.then(load).catch(error => [element("p", {class: "hint"}, error.message)]).then(content => {
            body.replaceChildren(...content.filter(Boolean));
            body.removeAttribute("aria-busy");
        });
        return element("section", {}, element("h3", {}, title), body);
    };
    const opened = openDialog({title: listed.name, kind: "details", content: [
        element("div", {class: "tile-preview"}, thumbnailOf(listed, "medium")),
        section("Properties", file => [properties(file, close)]),
        section("Access", async file => [await access(file), canShare(file) && action("Manage access", share)]),
        listed.kind !== "folder" && section("Versions", async file => {
            const {length} = await drive.versionsOf(file);
            return length === 0 ? [element("p", {}, "No previous versions")]
                : [element("p", {}, format.count(length, "previous version")), action("Version history", showVersions)];
        }),
        section("Activity", async file => [await activity(file)]),
    ]});
}

function properties(file, close) {
    const folder = file.path.split("/").slice(0, -1).join("/");
    const isFolder = file.kind === "folder";
    return definitions([
        ["Size", format.size(file.size)],
        isFolder ? ["Contains", `${format.count(file.files, "file")}, ${format.count(file.folders, "folder")}`]
            : ["Type", file.mime_type],
        ["Location", folder ? element("a", {href: linkToPath(folder), onclick: close}, locationOf(file))
            : "Shared with me"],
        ["Modified", `${format.fullDate(changedAt(file))} by ${format.author(file)}`],
    ]);
}

/** Only those who can share an item may see who else has access. */
async function access(file) {
    const [grants, links] = canShare(file) ? await Promise.all([grantsOn(file), linksReaching(file)]) : [[], []];
    return definitions([
        ["Owner", file.owner], ["You", titleOfRole(file.role)],
        ...grants.map(grant => [grant.display_name || grant.username,
            titleOfRole(grant.role) + (grant.through.id === file.id ? "" : `, through “${grant.through.name}”`)]),
        ...links.map(({through, count}) => ["Links",
            format.number(count) + (through.id === file.id ? "" : `, through “${folderName(through)}”`)]),
    ]);
}

/** Counts the links on an item and on the ancestors that the user manages. An ancestor's file requests don't expose it. */
async function linksReaching(file, isAncestor = false) {
    const [links, above] = await Promise.all([
        linksTo(file),
        file.path.includes("/") ? drive.get(file.parent_id)
            .then(parent => canShare(parent) ? linksReaching(parent, true) : []) : [],
    ]);
    const count = links.filter(link => !isAncestor || (link.status === "active" && canRead(link))).length;
    return count > 0 ? [{through: file, count}, ...above] : above;
}

async function activity(file) {
    const {entries} = await send("GET", `files/${file.id}/activity`);
    const lines = entries.map(({action, username, time}) => [`${verbs[action]} by ${username}`, time]);
    if (!entries.some(({action}) => action === "created")) lines.push([verbs.created, file.created_at]);
    return element("ul", {class: "plain-list"}, lines.map(([text, time]) => element("li", {},
        element("div", {}, text, element("small", {}, format.fullDate(time))))));
}

function definitions(pairs) {
    return element("dl", {}, pairs.flatMap(([term, value]) => [element("dt", {}, term), element("dd", {}, value)]));
}
