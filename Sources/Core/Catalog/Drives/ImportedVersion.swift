import OrderedStorage
import Primitives
import Wire

/// Directs a `PutFile` to store its content as an old version of a file that was moved from another
/// drive.
@Wire public struct ImportedVersion: WireMessage, Equatable {
    /// A version returned by a `FileVersionsQuery` with `includesReaders`.
    @Label("_") public let original: FileVersion
    /// Its position in that result, where 0 is the newest.
    public let rank: UInt16

    /// The version's ID in the new drive. It is lower than any ID from a log entry, so it sorts
    /// before the file's content. It depends only on the original, so a resumed move adds no
    /// duplicates.
    private var id: VersionID {
        let history = self.original.file.head.version.history
        return VersionID(position: UInt64(UInt16.max - self.rank), history: history)
    }

    /// Checks that the version can be added to the file. An import never evicts anything.
    func check(size: UInt64, at found: FoundPath, in tree: DriveTree) throws {
        guard let item = found.item else { throw DriveRefusal.noSuchItem }
        let key = Tables.fileVersions[tree.name, item.number, self.id]
        guard try tree.entry.view.get(key) == nil else { throw DriveRefusal.nameTaken }
        guard tree.drive.admitsImports(count: 1, sizeBytes: size) else {
            throw DriveRefusal.trashFull
        }
    }

    /// Adds the version, leaving the file's current content unchanged.
    func store(
        _ file: StoredFile, at found: FoundPath, in tree: DriveTree, by subject: Subject
    ) throws(StoreError) -> DriveOutcome {
        guard let item = found.item else {
            brokenInvariant("a missing target must be refused earlier")
        }
        // The clock of the source's group may be ahead.
        // So the dates are limited to this group's log time, and kept in order.
        let epoch = Timestamp(milliseconds: 0)
        let replaced = max(epoch, min(self.original.replaced, tree.entry.now))
        let modified = max(epoch, min(self.original.file.head.modified, replaced))
        let head = file.head.copied(as: self.id, at: modified, nil)
        let readers = self.original.readers
        let version = FileVersion(
            file: StoredFile(head: head, details: file.details),
            updatedBy: self.original.updatedBy, replaced: replaced, replacedChange: self.id,
            readers: readers.isEmpty ? [subject.user] : readers,
            retentionDays: min(self.original.retentionDays, CatalogLimits.maxRetentionDays))
        try tree.allowance.add(version, of: item.number)
        try tree.scans.admit(version.file, to: item.number)
        return try tree.report(item, in: found.folders, for: subject, as: nil)
    }
}

extension Drive {
    /// Returns whether so many versions of this total size fit into the history as it is.
    public func admitsImports(count: Int, sizeBytes: UInt64) -> Bool {
        self.historyBytes.adding(Int64(clamping: sizeBytes)) <= self.quotaBytes ?? .max
            && self.historyItems.adding(Int64(count)) <= self.maxItems ?? .max
    }
}
