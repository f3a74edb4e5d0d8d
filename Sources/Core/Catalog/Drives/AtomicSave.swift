import OrderedStorage
import Primitives
import Wire

/// Preserves a file's ID, versions, shares and links when an editor saves it in several steps.
///
/// All of these belong to the item, not to its name. But editors rarely write in place: they put a
/// new file under the old name. Taken literally, each save would send the item to the trash with
/// its history, and leave an unshared one in its place.
///
/// Most editors write a temporary file and move it over the original (`replace`). Others, such as
/// Word and Vim, rename the original to a backup name, create a new file in its place, and delete
/// the backup. The drive tracks such a rename (`noteRename`). If the same user reuses the name
/// within `window`, the original gets its name back and a copy takes the backup name (`reclaim`).
/// For example, Ada saves content B over `plan.docx`, which is item 12 and has content A:
///
///     Word's step                    afterwards
///     write new.tmp                  12 plan.docx A   30 new.tmp B
///     rename plan.docx to old.tmp    12 old.tmp A     30 new.tmp B   12 is tracked
///     rename new.tmp to plan.docx    12 plan.docx B   31 old.tmp A   30 is purged
///     delete old.tmp                 12 plan.docx B                  31 is purged
///
/// Item 12 ends with B as its content and A as a version. All this is a guess about what the client
/// means, so a wrong guess must do no harm:
///
/// - After each step, every name has the content that the client expects. Only IDs differ.
/// - An item bypasses the trash (is *purged*) only if its content is also stored in another item:
///   it is a temporary file without shares or history, or the unmodified backup copy.
/// - A file gets its name back only for the user who renamed it. Otherwise one user's new file
///   would inherit the shares of another's.
struct AtomicSave {
    /// The maximum time between the steps of one save.
    static let window: Duration = .seconds(60)
    /// The maximum number of backups tracked per drive. Beyond that, the user who has the most
    /// loses their oldest.
    static let maxBackups = 4
    /// The maximum number of empty versions of a temporary file. WebDAV clients create an empty
    /// file before they write to it.
    private static let maxEmptyVersions = 4
    private static let backupSuffixes = ["~", ".tmp", "___jb_old___"].map { Array($0.utf8) }

    /// A file that has a backup name while a save is in progress.
    @Wire struct Backup: WireMessage, Equatable {
        let item: ItemNumber
        let user: UserName
        /// The original's previous name, or `nil` for the copy that `reclaim` created.
        let formerName: ItemName?
        let time: Timestamp
    }

    let tree: DriveTree

    // MARK: Moving a file over another

    /// Stores the source's content as a new version of the target, and removes the source. The
    /// caller has checked that neither is deleted and that the subject may edit both.
    ///
    /// - Returns: `nil`, without changing anything, if the move doesn't replace a file.
    func replace(
        _ place: FoundPath, with source: Item, by subject: Subject
    ) throws -> DriveOutcome? {
        let (tree, entry) = (self.tree, self.tree.entry)
        // A move to a free name matters only if it may be the last rename of a tracked save.
        guard let file = source.file, place.item?.number != source.number,
            place.item != nil || !tree.drive.backups.isEmpty
        else { return nil }
        let isTemporary = try self.isTemporary(source)
        var target = place
        if let replaced = place.item {
            // The replaced content becomes a version, and a source that isn't temporary goes to the
            // trash. Both count against the drive's allowance for history. If evicting older
            // history can't make them fit, the move is refused.
            let kept = replaced.bytes.adding(isTemporary ? 0 : Int64(clamping: source.bytes))
            guard try tree.allowance.admits(kept, items: replaced.weight) else {
                throw DriveRefusal.trashFull
            }
            try tree.allowance.evict(toFit: kept)
        } else {
            guard isTemporary, let original = try self.reclaim(place, for: source, by: subject)
            else { return nil }
            target = original
        }
        // The target shares the source's manifest, and needs its own reference. Otherwise purging
        // the source would release the last one, and the saved content would be deleted.
        try entry.manifests.retain(file.head.manifest, in: tree.name)
        let head = file.head.copied(as: entry.version, at: entry.now, nil)
        let outcome = try tree.store(
            StoredFile(head: head, details: file.details), at: target, .refused, by: subject)
        // Storing may have updated the source's ancestors, so read them again.
        let folders = try tree.view.find(ItemPath(from: source.number)).folders
        if isTemporary {
            try tree.detach(source, of: folders)
            try tree.purge(source)
        } else {
            try tree.delete(source, in: folders, by: subject.user)
        }
        try entry.audit(
            isTemporary ? .moved : .deleted, by: subject, item: source.number,
            name: tree.title(of: source), in: tree.name, ordinal: 1,
            details: [.replaced: target.item.map(tree.title)])
        return outcome
    }

    /// Returns whether the file can be purged without loss once its content is stored elsewhere.
    ///
    /// Content that has been current for a day counts as history. Otherwise two moves would turn it
    /// into a short-lived version, which the next saves would evict.
    private func isTemporary(_ item: Item) throws(StoreError) -> Bool {
        let tree = self.tree
        // A purge would also destroy the file's grants, links and old versions. A file that has
        // any, other than a few empty versions, is somebody's document.
        guard let file = item.file, file.isShortLived(at: tree.entry.now),
            try !tree.hasShareOrLink(item)
        else { return false }
        let versions = tree.entry.view.scan(Tables.fileVersions.prefix(tree.name, item.number))
        for _ in 0...Self.maxEmptyVersions {
            guard let version = try versions.next()?.value() else { return true }
            if version.file.head.size > 0 { return false }
        }
        return false
    }

    // MARK: Renaming the original first

    /// Tracks a move if it renames a file to a backup name in the same folder.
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
    /// - Returns: The path, now resolving to the original, or `nil` if nothing changed.
    func reclaim(
        _ place: FoundPath, for source: Item? = nil, by subject: Subject
    ) throws(StoreError) -> FoundPath? {
        let (tree, entry) = (self.tree, self.tree.entry)
        guard !tree.drive.backups.isEmpty, place.missing.count == 1, let name = place.missing.first
        else { return nil }
        self.forgetExpired()
        for backup in tree.drive.backups where backup.formerName?.key == name.key {
            // Moving the backup itself back is an ordinary rename. Otherwise the original must be
            // in the same folder, and untouched since this user renamed it. If permission, space or
            // a lock is in the way, the save goes on as a new file instead of failing.
            guard backup.item != source?.number, let original = try tree.view.item(backup.item),
                original.isPresent, original.folder == place.folders.last?.number,
                original.updated == backup.time, original.updatedBy == subject.user,
                let file = original.file,
                try tree.allows(.editor, to: subject, on: place.folders),
                try tree.allowance.admits(original.bytes, items: original.weight),
                try tree.locks.view.rows(below: place.folders + [original]).isEmpty
            else { continue }
            // This is a rename like any other: the item leaves its folder's sums and is added
            // again.
            try tree.detach(original, of: place.folders)
            var renamed = original
            renamed.name = name
            (renamed.moved, renamed.placedChange) = (entry.now, entry.version)
            renamed.markUpdated(by: subject.user, entry)
            try tree.write(renamed, from: original)
            let path = ItemPath(from: original.number)
            let folders = tree.propagate(
                try tree.view.find(path).folders, FolderDelta(of: renamed, isAdded: true))
            // The editor expects its backup to exist, and may need it if the save fails. The copy
            // shares the original's manifest, and so needs its own reference.
            try entry.manifests.retain(file.head.manifest, in: tree.name)
            let copy = try tree.create(original.name, in: folders, by: subject.user, .file(file))
            tree.drive.backups.removeAll { $0.item == original.number }
            self.track(copy.item, formerName: nil)
            return try tree.view.find(path)
        }
        return nil
    }

    /// Returns whether the item is the unmodified copy that `reclaim` has just created. Its content
    /// is also a version of the original, so it doesn't need to go to the trash.
    func isRedundantBackup(_ item: Item) -> Bool {
        self.tree.entry.now < item.updated + Self.window
            && self.tree.drive.backups.contains(
                Backup(item: item.number, user: item.updatedBy, formerName: nil, time: item.updated)
            )
    }

    private func track(_ item: Item, formerName: ItemName?) {
        self.forgetExpired()
        var all = self.tree.drive.backups.filter { $0.item != item.number }
        all.append(
            Backup(
                item: item.number, user: item.updatedBy, formerName: formerName, time: item.updated)
        )
        // Dropping the oldest of all would let one busy user disturb everybody else's saves.
        let counts = all.map { backup in all.count { $0.user == backup.user } }
        if all.count > Self.maxBackups, let index = counts.firstIndex(of: counts.max() ?? 0) {
            all.remove(at: index)
        }
        self.tree.drive.backups = all
    }

    private func forgetExpired() {
        let now = self.tree.entry.now
        // Log time can go backwards. A backup from the future would outlast its window.
        self.tree.drive.backups.removeAll { $0.time + Self.window <= now || $0.time > now }
    }
}
