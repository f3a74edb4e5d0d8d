internal import OrderedStorage
package import Primitives
internal import Wire

/// Makes a `PutFile` store its content as an old version of a file that came from another drive.
package struct ImportedVersion: Equatable, Sendable {
    /// The position in the source's list of versions; 0 is the latest.
    let rank: UInt16
    let original: FileVersion

    /// - Parameters:
    ///   - original: As a `FileVersionsQuery` with `includesReaders` returned it.
    ///   - rank: Its position in that answer.
    package init(_ original: FileVersion, rank: UInt16) {
        self.rank = rank
        self.original = original
    }

    /// The ID in the new drive. It is below all IDs that log entries make, so the version sorts as
    /// older than the file's content. It depends only on the rank, so a resumed move adds no
    /// duplicates.
    private var id: VersionID { VersionID(rawValue: UInt64(UInt16.max - self.rank)) }

    /// Why the file that was found can't take this version, or `nil` if it can. An imported version
    /// evicts nothing.
    func refusal(
        ofSize size: UInt64, at found: FoundPath, in tree: DriveTree
    ) throws(StoreError) -> DriveRefusal? {
        guard let item = found.item else { return .noSuchItem }
        let key = CatalogKeys.fileVersion(self.id, of: item.number, in: tree.name)
        guard try tree.entry.view.row(CatalogFamilies.rows, key, as: FileVersion.self) == nil else {
            return .nameTaken
        }
        let needed = tree.drive.remainsBytes.adding(Int64(clamping: size))
        return needed > tree.drive.quotaBytes ?? .max ? .trashFull : nil
    }

    /// Adds the version. The file's content doesn't change.
    func store(
        _ file: StoredFile, at found: FoundPath, in tree: DriveTree, by subject: Subject
    ) throws(StoreError) -> DriveOutcome {
        guard let item = found.item else { brokenInvariant("refused before") }
        // The clock of the source's group may be ahead.
        let epoch = Timestamp(milliseconds: 0)
        let replaced = max(epoch, min(self.original.replaced, tree.entry.now))
        let modified = max(epoch, min(self.original.file.head.modified, replaced))
        let head = file.head.copied(as: self.id, at: modified, nil)
        let readers = self.original.readers
        let version = FileVersion(
            file: StoredFile(head: head, details: file.details),
            updatedBy: self.original.updatedBy, replaced: replaced,
            readers: readers.isEmpty ? [subject.user] : readers)
        try tree.allowance.add(version, of: item.number)
        return try tree.changed(item, in: found.folders, for: subject, as: nil)
    }
}

extension ImportedVersion: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.rank)
        writer.write(self.original)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let rank = try reader.read(UInt16.self)
        self.init(try FileVersion(from: &reader), rank: rank)
    }
}
