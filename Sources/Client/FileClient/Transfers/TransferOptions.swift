/// The options of a transfer of many files.
package struct TransferOptions: Sendable {
    /// Chooses the files.
    package var filter = PathFilter.all
    /// Skips files that the other side has with the same content.
    package var skipsSame = false
    /// With `skipsSame`: a file that has the object's `FileStamp` counts as the same, and is not read.
    package var trustsTimes = false
    /// Reads every file back after its transfer, and compares it with its checksum.
    package var verifies = false
    /// Syncs each downloaded file before the next begins, so that it survives a power cut.
    package var syncs = false
    /// Keeps the time when a file was modified, to the millisecond. Objects have it in `x-amz-meta-mtime`.
    package var keepsTimes = false
    /// Uploads folders as keys that end in a slash, so that the other side has empty ones as well. Downloads always
    /// make them.
    package var keepsFolders = false

    package init() {}
}
