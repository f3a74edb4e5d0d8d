/// The options for transferring many files.
package struct TransferOptions: Sendable {
    /// Selects the files to transfer.
    package var filter = PathFilter.all
    /// Whether to skip files that the destination already has with the same content.
    package var skipsUnchanged = false
    /// Whether `skipsUnchanged` trusts a matching `SizeAndTime` instead of reading the file.
    package var trustsTimes = false
    /// Whether to read every file back after its transfer and verify its checksum.
    package var verifies = false
    /// Whether to sync each downloaded file to disk, so that it survives a power failure.
    package var syncs = false
    /// Whether to preserve modification times, to the millisecond. Objects store them in
    /// `x-amz-meta-mtime`.
    package var keepsTimes = false
    /// Whether to upload empty folders. Downloads always create them.
    package var keepsFolders = false
    /// Whether an uploaded folder keeps its name below the destination; see `CopyTarget.name`.
    package var keepsFolderNames = false

    package init() {}
}
