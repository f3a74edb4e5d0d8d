internal import OrderedStorage
internal import Primitives
internal import Wire

/// Keeps a file's ID, versions, shares and links when an editor saves it in several steps.
///
/// Most editors write a temporary file and move it over the original (`replace`). Others, such as
/// Word and Vim, rename the original to a backup name, put a new file in its place, and delete the
/// backup. The drive notes such a rename (`noteRename`). If the same user fills the name again
/// within `window`, the original gets its name back, and a copy takes the backup name (`reclaim`).
struct AtomicSave {
    /// How long the steps of one save may be apart.
    static let window: Duration = .seconds(60)
    /// Backups that a drive tracks at a time. A further one displaces the oldest.
    static let maxBackups = 4
    /// Empty versions that a temporary file may have. WebDAV clients create a file before they write.
    private static let maxEmptyVersions = 4
    private static let backupSuffixes = ["~", ".tmp", "___jb_old___"].map { Array($0.utf8) }

    /// A file with a backup name, during a save.
    struct Backup: Equatable, Sendable {
        let item: ItemNumber
        /// The name that the original had. `nil` for the copy that `reclaim` made.
        let formerName: ItemName?
        let time: Timestamp
    }

    let tree: DriveTree

    // MARK: Moving a file over another

    /// Gives the target the source's content as a new version, and removes the source. Both are
    /// present, and the subject may change them.
    ///
    /// - Returns: `nil` if the move replaces no file. Then nothing has changed.
    func replace(
        _ place: FoundPath, with source: Item, by subject: Subject
    ) throws(StoreError) -> DriveOutcome? {
        let (tree, entry) = (self.tree, self.tree.entry)
        guard let file = source.file, place.item?.number != source.number,
            place.item != nil || !tree.drive.backups.isEmpty
        else { return nil }
        let isTemporary = try self.isTemporary(source)
        var target = place
        if let replaced = place.item {
            let kept = replaced.bytes.adding(isTemporary ? 0 : Int64(clamping: source.bytes))
            guard try tree.allowance.admits(kept) else { return .driveRefused(.trashFull) }
            try tree.allowance.evict(toFit: kept)
        } else {
            guard isTemporary, let original = try self.reclaim(place, for: source, by: subject)
            else { return nil }
            target = original
        }
        try entry.manifests.retain(file.head.manifest, in: tree.name)
        let head = file.head.copied(as: entry.version, at: entry.now, nil)
        let outcome = try tree.store(
            StoredFile(head: head, details: file.details), at: target, .refused, by: subject)
        // Storing has changed folders above the source.
        let folders = try tree.view.find(ItemPath(from: source.number)).folders
        if isTemporary {
            tree.takeOut(source, of: folders)
            try tree.purge(source)
        } else {
            try tree.delete(source, in: folders, by: subject.user)
        }
        try entry.audit(
            isTemporary ? .moved : .deleted, by: subject, item: source.number,
            name: tree.title(of: source), in: tree.name, place: 1)
        return outcome
    }

    /// Whether nothing is lost with a file whose content lives on elsewhere.
    ///
    /// Content that has been current for a day counts as history. Otherwise two moves would turn
    /// it into a short-lived version, which the next saves evict.
    private func isTemporary(_ item: Item) throws(StoreError) -> Bool {
        let tree = self.tree
        let links = KeyRange(prefix: CatalogKeys.links(to: DriveItem(item.number, in: tree.name)))
        guard let file = item.file, file.isShortLived(at: tree.entry.now),
            try !tree.isShared([item], beyond: []),
            try tree.entry.view.scan(CatalogFamilies.rows, links).next() == nil
        else { return false }
        let versions = tree.view.versions(of: item.number)
        for _ in 0...Self.maxEmptyVersions {
            guard let row = try versions.next() else { return true }
            let version: FileVersion = try CatalogView.decode(
                row.value, of: CatalogFamilies.rows, row.key)
            if version.file.head.size > 0 { return false }
        }
        return false
    }

    // MARK: Renaming the original first

    /// Notes a move if it gives a file a backup name in the same folder.
    func noteRename(of before: Item, to after: Item) {
        func isBackup(_ name: ItemName) -> Bool {
            Self.backupSuffixes.contains { Array(name.key.suffix($0.count)) == $0 }
        }
        guard before.isPresent, !before.isFolder, before.folder == after.folder,
            isBackup(after.name), !isBackup(before.name)
        else { return }
        self.track(after, formerName: before.name)
    }

    /// Moves an original back to the free name at `place`, if the subject has just renamed it to a
    /// backup name. The caller must then store the new content there.
    ///
    /// - Parameter source: The file that is being moved to `place`, if any.
    /// - Returns: The place with the original in it, or `nil` if nothing has changed.
    func reclaim(
        _ place: FoundPath, for source: Item? = nil, by subject: Subject
    ) throws(StoreError) -> FoundPath? {
        let (tree, entry) = (self.tree, self.tree.entry)
        guard !tree.drive.backups.isEmpty, place.missing.count == 1, let name = place.missing.first
        else { return nil }
        self.forgetExpired()
        for backup in tree.drive.backups where backup.formerName?.key == name.key {
            guard backup.item != source?.number, let original = try tree.view.item(backup.item),
                original.isPresent, original.folder == place.folders.last?.number,
                original.updated == backup.time, original.updatedBy == subject.user,
                let file = original.file,
                try tree.refusal(of: subject, as: .editor, on: place.folders) == nil,
                try tree.allowance.admits(original.bytes)
            else { continue }
            tree.takeOut(original, of: place.folders)
            var renamed = original
            renamed.name = name
            renamed.change(by: subject.user, entry)
            try tree.write(renamed, from: original)
            let path = ItemPath(from: original.number)
            let folders = tree.mark(
                try tree.view.find(path).folders, FolderDifference(of: renamed, isAdded: true))
            try entry.manifests.retain(file.head.manifest, in: tree.name)
            let copy = try tree.create(original.name, in: folders, by: subject.user, .file(file))
            tree.drive.backups.removeAll { $0.item == original.number }
            self.track(copy.item, formerName: nil)
            return try tree.view.find(path)
        }
        return nil
    }

    /// Whether an item is the unchanged copy that `reclaim` has just made. Its content is a version
    /// of the original, so it needs no place in the trash.
    func isRedundantBackup(_ item: Item) -> Bool {
        self.tree.entry.now < item.updated + Self.window
            && self.tree.drive.backups.contains(
                Backup(item: item.number, formerName: nil, time: item.updated))
    }

    private func track(_ item: Item, formerName: ItemName?) {
        self.forgetExpired()
        let others = self.tree.drive.backups.filter { $0.item != item.number }
        self.tree.drive.backups =
            others.suffix(Self.maxBackups - 1)
            + [Backup(item: item.number, formerName: formerName, time: item.updated)]
    }

    private func forgetExpired() {
        let now = self.tree.entry.now
        self.tree.drive.backups.removeAll { $0.time + Self.window <= now }
    }
}

extension AtomicSave.Backup: WireMessage {
    func encode(into writer: inout ByteWriter) {
        writer.write(self.item.rawValue)
        writer.writeOptionalMessage(self.formerName)
        writer.write(self.time)
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            item: ItemNumber(rawValue: try reader.read()),
            formerName: try reader.readOptionalMessage(), time: try reader.readTimestamp())
    }
}
