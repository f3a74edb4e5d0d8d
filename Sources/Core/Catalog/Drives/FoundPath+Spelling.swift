extension FoundPath {
    /// Checks the existing names against the path that was resolved. See `Spelling`.
    ///
    /// - Parameter hasContent: Whether an existing file has the content that is being written.
    func requireSpelling(
        of path: ItemPath, hasContent: (StoredFile) -> Bool = { _ in false }
    ) throws(DriveRefusal) {
        guard path.spelling != .anyCase else { return }
        let names = path.names.dropLast(self.missing.count)
        for (item, name) in zip(self.items.suffix(names.count), names)
        where item.name.utf8 != name.utf8 {
            guard path.spelling == .exactUnlessSameContent, let file = item.file, hasContent(file)
            else { throw .spelledDifferently }
        }
    }
}

extension StoredFile {
    /// Returns whether either hash proves that the file has some content.
    func has(contentHash: [UInt8]?, sha256: [UInt8]?) -> Bool {
        self.hasTrustedHashes
            && (contentHash != nil && contentHash == self.details.contentHash
                || sha256 != nil && sha256 == self.head.sha256)
    }
}
