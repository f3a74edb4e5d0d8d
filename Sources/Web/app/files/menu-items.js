// The actions that the user's role allows on files, for the selection bar, menus and keyboard shortcuts.

import {loadDeferred} from "../core/deferred.js";
import {canEdit, canLink, canShare} from "../core/roles.js";
import {openFileRequest} from "../sharing/dialog.js";
import {favoriteMenuItem} from "./favorites.js";

/**
 * @param {Item[]} files
 * @param options the folder's `role`, `actions`, `rename(file)`, `share(file)` and `showDetails(file)`
 * @returns {(MenuItem | null)[]}
 */
export function menuItems(files, {role, actions, rename, share, showDetails}) {
    const [file] = files;
    const isOne = files.length === 1;
    const isFolder = file.kind === "folder";
    const isChangeable = canEdit({role});
    const isShareable = isOne && canLink({...file, role});
    const rare = (text, icon, run, key) => ({text, icon, run, key, isMenuOnly: true});
    return [
        isShareable && {text: "Share", icon: "share", run: () => share(file)},
        // Only a manager sees all restricted links, which an open one would bypass.
        isOne && (canShare({role})
            ? rare("Copy link for anyone to view", "link", async () => (await loadDeferred()).copyLink(file, share))
            : rare("Copy internal link", "link", async () => (await loadDeferred()).copyInternalLink(file))),
        isShareable && isFolder && rare("Request files", "request", () => openFileRequest(file)),
        {text: "Download", icon: "download", run: () => actions.download(files)},
        isOne && null,
        isOne && isChangeable && rare("Rename", "rename", () => rename(file), "F2"),
        isChangeable && {text: "Move", icon: "move", run: () => actions.chooseAndMove(files)},
        {text: "Copy", icon: "copy", isMenuOnly: isShareable, run: () => actions.chooseAndCopy(files)},
        favoriteMenuItem(files),
        isOne && null,
        isOne && rare("Details", "panel", () => showDetails(file)),
        isOne && !isFolder && rare("Version history", "versions", () => actions.showVersions(file)),
        isOne && isChangeable && isFolder && rare("Rewind", "rewind", () => actions.showRewind(file)),
        isOne && isChangeable && Boolean(file.locked_by) && rare("Locks", "lock", () => actions.showLocks(file)),
        isChangeable && null,
        isChangeable && {text: "Delete", icon: "trash", kind: "danger", key: "Delete",
            run: () => actions.remove(files)},
    ].flatMap(entry => entry === false ? [] : [entry]);
}
