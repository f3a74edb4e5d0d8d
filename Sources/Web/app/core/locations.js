// Display names for paths.
//
// A path begins with a drive's name, or with the ID of a shared folder.

const namesOfShared = new Map();
let ownDrive = "";

export function setOwnDrive(name) {
    ownDrive = name;
}

export function ownDrivePath() {
    return ownDrive;
}

/**
 * Caches the name of a shared item, for paths that begin with its ID.
 *
 * @param {Item} file
 */
export function cacheSharedName(file) {
    // The root of a drive has the drive's unique name, which must not replace its team's display name.
    const hasTitle = file.path.includes(":") || "isTeam" in file;
    if (hasTitle && !file.path.includes("/")) namesOfShared.set(file.path, file.name);
}

/** The first component of a path. */
export function rootOf(path) {
    return path.split("/")[0];
}

export function isOwn(path) {
    return rootOf(path) === ownDrive;
}

export function titleOfRoot(root) {
    if (root === ownDrive) return "My files";
    return namesOfShared.get(root) ?? (root.includes(":") ? "Shared folder" : root);
}

/** @param {Item} folder */
export function folderName(folder) {
    return folder.path.includes("/") ? folder.name : titleOfRoot(folder.path);
}

/**
 * The display name of a file's parent folder, such as "My files" or "photos / 2026".
 *
 * @param {{path: string}} file
 */
export function locationOf(file) {
    const [root, ...folders] = file.path.split("/").slice(0, -1);
    if (root === undefined) return isOwn(file.path) ? "" : "Shared with me";
    if (root !== ownDrive || folders.length === 0) folders.unshift(titleOfRoot(root));
    return folders.join(" / ");
}
