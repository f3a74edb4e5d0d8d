// What users call the places that paths name.
//
// A path begins with the name of a drive, or with the id of the topmost folder that somebody else shares.

const namesOfShared = new Map();
let ownDrive = null;

export function rememberOwnDrive(name) {
    ownDrive = name;
}

export function ownDrivePath() {
    return ownDrive;
}

/** Keeps the name of what is shared, for the paths that begin with its id. */
export function rememberShared(file) {
    if (!file.path.includes("/")) namesOfShared.set(file.path, file.name);
}

/** The first word of a path. */
export function topOf(path) {
    return path.split("/")[0];
}

export function isOwn(path) {
    return topOf(path) === ownDrive;
}

export function titleOfTop(top) {
    if (top === ownDrive) return "My files";
    return namesOfShared.get(top) ?? (top.includes(":") ? "Shared folder" : top);
}

export function folderName(folder) {
    return folder.path.includes("/") ? folder.name : titleOfTop(folder.path);
}

/** The folder that a file is in: "My files", or "photos / 2026". */
export function placeOf(file) {
    const [top, ...folders] = file.path.split("/").slice(0, -1);
    if (top === undefined) return isOwn(file.path) ? "" : "Shared with me";
    if (top !== ownDrive || folders.length === 0) folders.unshift(titleOfTop(top));
    return folders.join(" / ");
}
