// Finds out whether a chosen file can be sent.

/** Browsers refuse to send a folder, or a file that has changed since it was chosen, and don't say why. */
export function canRead(file) {
    return file.slice(0, 1).arrayBuffer().then(() => true, () => false);
}
