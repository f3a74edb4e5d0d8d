// Checks whether a local file can be uploaded.

/** Browsers fail without a reason on folders, and on files that have changed since they were chosen. */
export function isReadableFile(file) {
    return file.slice(0, 1).arrayBuffer().then(() => true, () => false);
}
