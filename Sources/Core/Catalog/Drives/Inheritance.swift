// What new content takes over from the content that it replaces.
//
// Clients store descriptions beside a file's bytes. rclone, for one, adds `mtime` and `md5chksum`
// to the user metadata, and trusts them over the server's own. If they outlived the bytes, it would
// take an edited file for unchanged. So nothing is inherited unless this file lists it, and it
// lists only what describes the file rather than its bytes. Every way to write ends in
// `DriveTree.store`, which applies the list. What a writer declares always wins.

extension StoredFile {
    /// Returns the file as it is stored over `old`.
    ///
    /// - Parameter isCopy: Whether it is copied, moved or restored. It then has exactly its
    ///   source's WebDAV properties, even if those are none (RFC 4918 §9.8.4).
    func inheriting(from old: StoredFile, isCopy: Bool) -> StoredFile {
        var (head, details) = (self.head, self.details)
        details.inherit(from: old.details)
        let (own, name) = (head.attributes.metadata, PutFile.propertiesHeader)
        let all = own + old.head.attributes.metadata.filter { $0.name == name }
        if !isCopy, !own.contains(where: { $0.name == name }),
            all.count <= CatalogLimits.headersPerObject,
            ObjectHeader.sizeBytes(of: all) <= CatalogLimits.userMetadataBytes
        {
            head.attributes.metadata = all
        }
        return StoredFile(head: head, details: details)
    }
}

extension FileDetails {
    /// The user metadata in which S3 clients send and get the time, in seconds since 1970.
    public static let timeHeader = "mtime"
    /// The user metadata for the flags, which is either `true` or absent.
    public static let (executableHeader, ownerOnlyHeader) = ("executable", "owner-only")

    /// Takes the flags, the encoding and the time of creation from the file that this one replaces,
    /// unless they are declared.
    public mutating func inherit(from old: FileDetails?) {
        guard let old, !self.isSymbolicLink else { return }
        self.isExecutable = self.isExecutable ?? old.isExecutable
        self.isOwnerOnly = self.isOwnerOnly ?? old.isOwnerOnly
        self.encoding = self.encoding ?? old.encoding?.inherited
        self.createdSeconds = self.createdSeconds ?? old.createdSeconds
    }
}

extension ObjectAttributes {
    /// Removes the user metadata that repeats a detail which has changed. S3 would go on showing
    /// it instead of the new value.
    mutating func removeOutdated(from old: FileDetails, to new: FileDetails) {
        let isOutdated: [String: Bool] = [
            FileDetails.timeHeader: old.modifiedNanoseconds != new.modifiedNanoseconds,
            FileDetails.executableHeader: old.isExecutable != new.isExecutable,
            FileDetails.ownerOnlyHeader: old.isOwnerOnly != new.isOwnerOnly,
        ]
        self.metadata.removeAll { isOutdated[$0.name] == true }
    }
}
