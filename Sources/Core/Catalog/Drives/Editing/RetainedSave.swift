import OrderedStorage
import Primitives
import Wire

/// A save that a later one has replaced, and that can still be read by its version ID.
///
/// Download URLs and archives name the version that was current when they began, and an editor
/// replaces that two seconds later. So it stays for a while, like an old version that nothing lists
/// and the allowance doesn't count. Its sender's upload volume has paid for its chunks.
///
/// Invariants:
///
/// - The row holds one reference to the save's manifest, whose ID is the save's version.
/// - Whoever couldn't read it as an old version can't read it. Purging its file, or deleting the
///   file's versions, deletes it.
/// - It is scanned like an old version, so overwriting a virus at once doesn't hide it.
/// - If the save that replaced it is infected, it becomes an old version.
///
/// For example, Ada saves s1 at 14:00:00, and a visitor's s2 replaces it at 14:00:04. A download
/// URL for s1 works until 20:00:04. If s2 turns out to be infected, s1 appears among the versions,
/// and Ada can restore her text.
@Wire struct RetainedSave: WireMessage, Equatable {
    /// The default grace period of deleted chunks, which lets the readers of other files finish.
    static let lifetime: Duration = .seconds(6 * 3_600)

    let version: FileVersion
    /// Whether it has no verdict yet. `Tables.unscannedSaves` lists those.
    var isUnscanned: Bool

    static func expire(_ row: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        let drive = try key.fields(in: Tables.retainedSaves).0
        guard let tree = try entry.tree(of: drive) else { return try entry.set(key, to: nil) }
        // A finding that came through a copy of the file has only named that copy.
        let successor = Tables.scans[drive, ManifestID(row.version.replacedChange)]
        let isLastClean = try entry.view.get(successor)?.verdict.isInfected == true
        try RetainedSaves(tree: tree).remove(row, at: key, keepsVersion: isLastClean)
    }
}

/// Adds and removes a drive's `RetainedSave`s.
struct RetainedSaves {
    let tree: DriveTree

    private var entry: OpenEntry { self.tree.entry }

    /// Returns whether a save can be retained. Nothing pays for the row of inline content.
    func admits(_ file: StoredFile) throws(StoreError) -> Bool {
        guard !file.head.isInline else { return false }
        return try self.entry.view.clusterVersion() >= .release04
    }

    /// Takes over a file's reference to its current save, which is about to be replaced.
    func add(_ item: Item) throws(StoreError) {
        guard let file = item.file else { return }
        let (entry, drive) = (self.entry, self.tree.name)
        guard try self.admits(file) else {
            return try entry.manifests.releaseManifest(of: file.head, in: drive)
        }
        let version = FileVersion(
            file: file, updatedBy: item.author, replaced: entry.now, replacedChange: entry.version,
            retentionDays: entry.clock.retentionDays)
        let verdict = try self.tree.view.scanRow(of: file, item.number).verdict
        try entry.add(
            Tables.retainedSaves[drive, item.number, file.head.version],
            RetainedSave(version: version, isUnscanned: verdict == .pending))
    }

    /// Notes the verdict on some content of a file. A finding keeps the save that it has replaced.
    func note(_ verdict: ScanVerdict, on content: ManifestID, of item: ItemNumber)
        throws(StoreError)
    {
        guard self.tree.drive.derived.wasEdited, verdict != .pending else { return }
        let (entry, drive, id) = (self.entry, self.tree.name, content.version)
        let key = Tables.retainedSaves[drive, item, id]
        if var save = try entry.view.get(key), save.isUnscanned {
            save.isUnscanned = false
            try entry.set(key, to: save)
        }
        let older = Tables.retainedSaves.prefix(drive, item).after((drive, item, id))
        guard verdict.isInfected, let row = try entry.view.scan(older).next() else { return }
        // If that one is found infected too, its own predecessor is kept in turn.
        let save = try row.value()
        guard save.version.replacedChange == id else { return }
        try self.remove(save, at: row.key, keepsVersion: true)
    }

    /// Deletes a file's saves in a range, newest first.
    ///
    /// - Parameter access: If set, the saves from before this access began are spared.
    /// - Returns: How many it has deleted, or `nil` if the command's rows ran out first.
    func delete(
        _ range: ClosedRange<VersionID> = VersionID(rawValue: 0)...VersionID(rawValue: .max),
        of item: ItemNumber, seenWith access: ItemAccess? = nil
    ) throws(StoreError) -> UInt32? {
        let cursor = self.entry.view.scan(Tables.retainedSaves.prefix(self.tree.name, item))
        cursor.seek(Tables.retainedSaves[self.tree.name, item, range.upperBound])
        var count: UInt32 = 0
        while let row = try cursor.next() {
            let save = try row.value()
            guard range.contains(save.version.file.head.version),
                access?.seesHistory(at: save.version.replacedChange) != false
            else { break }
            guard self.entry.hasSpareRows else { return nil }
            try self.remove(save, at: row.key, keepsVersion: false)
            count += 1
        }
        return count
    }

    fileprivate func remove(
        _ save: RetainedSave, at key: RowKey<RetainedSave>, keepsVersion: Bool
    ) throws(StoreError) {
        let item = try key.fields(in: Tables.retainedSaves).1
        try self.entry.set(key, to: nil)
        self.tree.invalidate(only: item)
        if keepsVersion { return try self.tree.allowance.add(save.version, of: item) }
        try self.entry.manifests.releaseManifest(of: save.version.file.head, in: self.tree.name)
    }
}
