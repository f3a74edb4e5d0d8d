// What users may do with a file or folder.

export const roles = [
    {key: "viewer", title: "Can view"},
    {key: "uploader", title: "Can only add files", isForFolders: true},
    {key: "editor", title: "Can edit"},
    {key: "manager", title: "Can edit and share"},
];

export function rolesFor(file) {
    return roles.filter(role => file.kind === "folder" || !role.isForFolders);
}

export function titleOfRole(key) {
    return roles.find(role => role.key === key).title;
}

/** Uploaders see nothing of the folder. */
export function mayRead({role}) {
    return role !== "uploader";
}

export function mayChange({role}) {
    return role === "editor" || role === "manager";
}

export function mayShare({role}) {
    return role === "manager";
}
