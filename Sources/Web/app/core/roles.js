// Roles and their permissions.

export const roles = [
    {key: "viewer", title: "Can view"},
    {key: "uploader", title: "Can upload only", isForFolders: true},
    {key: "editor", title: "Can edit"},
    {key: "manager", title: "Can edit and share"},
];

/** @param {Item} file */
export function rolesFor(file) {
    return roles.filter(role => file.kind === "folder" || !role.isForFolders);
}

/** @param {API.Role} key */
export function titleOfRole(key) {
    return roles.find(role => role.key === key)?.title ?? key;
}

/**
 * Uploaders can't see the folder's content.
 *
 * @param {{role?: API.Role | null}} options
 */
export function canRead({role}) {
    return role !== "uploader";
}

/** @param {{role?: API.Role | null}} options */
export function canEdit({role}) {
    return role === "editor" || role === "manager";
}

/** @param {{role?: API.Role | null}} options */
export function canShare({role}) {
    return role === "manager";
}

let linkableDrives = [];

/** Sets the drives whose teams let the user create links. */
export function setLinkableDrives(names) {
    linkableDrives = names;
}

/** @param {{role?: API.Role | null, id?: string}} options */
export function canLink({role, id}) {
    return role === "manager" || role === "editor" && linkableDrives.includes(id?.split(":")[0]);
}
