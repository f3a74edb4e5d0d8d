// The actions that the user's role allows on files, for the toolbar, the menu and keyboard shortcuts.

import {loadDeferred} from "../core/deferred.js";
import {canEdit, canShare} from "../core/roles.js";
import {favoriteMenuItem} from "./favorites.js";

/**
 * @param options the folder's `role`, `actions`, `rename(file)` and `share(file)`
 * @returns menu items, some with a shortcut `key`
 */
export function menuItems(files, {role, actions, rename, share}) {
    const isOne = files.length === 1;
    const isChangeable = canEdit({role});
    return [
        isOne && canShare({role}) && {text: "Share", icon: "share", run: () => share(files[0])},
        isOne && (canShare({role})
            ? {text: "Copy link for anyone to view", icon: "link", isMenuOnly: true,
                run: async () => (await loadDeferred()).copyLink(files[0], share)}
            : {text: "Copy internal link", icon: "link", isMenuOnly: true,
                run: async () => (await loadDeferred()).copyInternalLink(files[0])}),
        {text: "Download", icon: "download", run: () => actions.download(files)},
        isOne && isChangeable && {text: "Rename", icon: "rename", key: "F2", run: () => rename(files[0])},
        isChangeable && {text: "Move", icon: "move", run: () => actions.chooseAndMove(files)},
        {text: "Copy", icon: "copy", run: () => actions.chooseAndCopy(files)},
        favoriteMenuItem(files),
        isOne && {text: "Details", icon: "info", run: async () => (await loadDeferred()).showDetails(files[0],
            {share, showVersions: file => actions.showVersions(file)})},
        isOne && files[0].kind !== "folder" && {text: "Version history", icon: "versions", isMenuOnly: true,
            run: () => actions.showVersions(files[0])},
        isOne && isChangeable && files[0].kind === "folder" && {text: "Rewind", icon: "versions", isMenuOnly: true,
            run: () => actions.showRewind(files[0])},
        isOne && isChangeable && {text: "Locks", icon: "lock", isMenuOnly: true,
            run: () => actions.showLocks(files[0])},
        isChangeable && null,
        isChangeable && {text: "Delete", icon: "trash", kind: "danger", key: "Delete",
            run: () => actions.remove(files)},
    ].filter(entry => entry !== false);
}
