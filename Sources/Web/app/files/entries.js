// What can be done with some files of a folder, by the user's role: for the toolbar, the menu and the keys.

import {mayChange, mayShare} from "../core/roles.js";

/**
 * @param options `role` of the folder, `actions`, `rename(file)` and `share(file)`
 * @returns entries of a menu. Some have the `key` that does the same
 */
export function entriesFor(files, {role, actions, rename, share}) {
    const isOne = files.length === 1;
    const isChangeable = mayChange({role});
    return [
        isOne && mayShare({role}) && {text: "Share", icon: "share", run: () => share(files[0])},
        {text: "Download", icon: "download", run: () => actions.download(files)},
        isOne && isChangeable && {text: "Rename", icon: "rename", key: "F2", run: () => rename(files[0])},
        isChangeable && {text: "Move", icon: "move", run: () => actions.chooseAndMove(files)},
        {text: "Copy", icon: "copy", run: () => actions.chooseAndCopy(files)},
        isOne && files[0].kind !== "folder" && {text: "Versions", icon: "versions", isRare: true,
            run: () => actions.showVersions(files[0])},
        isChangeable && null,
        isChangeable && {text: "Delete", icon: "trash", kind: "danger", key: "Delete",
            run: () => actions.remove(files)},
    ].filter(entry => entry !== false);
}
