import Catalog
import Primitives

/// The checks that are exact only if one user writes:
///
/// - Their agent changes their folder only as an answer has asked it to.
/// - It deletes most of the drive only if a confirmed question has shown those items.
/// - Those of `ShareViewer`.
///
/// An answer excuses the items that the status showed for that one question, and no others.
final class OnlyWriterChecker {
    /// Whether the device excludes a folder. A deleted folder above it then comes back empty.
    var hasExclusion = false
    var checksDeletions = false

    private let model: EditModel
    private unowned let drive: DriveObserver
    private var folder: TrackedFolder
    private var viewer = ShareViewer()
    /// The edits that the agent may put on the disk, and the names that it may need for that.
    private var restored: Set<Int> = []
    private var restoredNames: Set<String> = []
    /// The nodes that the agent may move back.
    private var returning: Set<Int> = []
    private var deletedEdits: Set<Int> = []
    private var confirmedDeletions: Set<ItemNumber> = []
    /// The drive when the last question about deletions was answered, or else after the first sync.
    /// The count includes what the disk had besides.
    private var baseline: (entries: [DriveObserver.Entry], itemCount: Int) = ([], 0)

    init(_ model: EditModel, _ drive: DriveObserver, hasBirthTimes: Bool) {
        self.model = model
        self.drive = drive
        self.folder = TrackedFolder(hasBirthTimes: hasBirthTimes)
        drive.afterCommit = { [weak self] in self?.checkDrive() }
    }

    // MARK: The disk

    /// Takes the folder as the user, or a power cut, has left it.
    func userChanged(_ listing: [TrackedFolder.Listed]) {
        self.folder.update(listing)
        self.follow(isByUser: true)
    }

    /// Records that the user deletes or replaces an item.
    func userRemoves(inode: UInt64, edit: Int?) {
        self.folder.retire(inode: inode)
        guard let edit else { return }
        self.deletedEdits.insert(edit)
        // Unless the edit had copies, its only files were the deleted one and the restored one.
        if self.folder.holders[edit]?.count ?? 0 <= 2 { self.restored.remove(edit) }
    }

    /// Takes the folder as the user finds it, and checks what the agent has changed.
    func userFinds(_ listing: [TrackedFolder.Listed]) {
        let before = self.folder.nodes
        guard listing.map(\.item) != before.map(\.item) else { return }
        self.folder.update(listing)
        let after = self.folder.nodes
        let extra = after.filter { node in !before.contains { $0.item == node.item } }
        let missing = before.filter { node in !after.contains { $0.item == node.item } }
        // What has taken the name of a restored item has to make way for it.
        let displaced = missing.filter {
            self.restoredNames.contains(SyncItem.name(of: $0.item.path).lowercased())
        }.map(\.id).filter { id in
            extra.contains { $0.id == id && SyncItem.isConflictCopy($0.item.path) }
        }
        let movable = self.returning.union(displaced)
        let needed = Set(after.filter { movable.contains($0.id) }.flatMap(\.chain))
        let added = extra.filter {
            movable.isDisjoint(with: $0.chain) && !needed.contains($0.id)
                && !self.mayAppear($0.item)
        }
        let removed = missing.filter { movable.isDisjoint(with: $0.chain) }
        if !added.isEmpty || !removed.isEmpty {
            self.model.fail(
                .changedFolder, SyncItem.difference(added.map(\.item), from: removed.map(\.item)))
        }
        self.follow(isByUser: false)
        self.returning.subtract(missing.map(\.id))
    }

    private func mayAppear(_ item: SyncItem) -> Bool {
        if let edit = item.edit { return self.restored.contains(edit) }
        let name = SyncItem.name(of: item.path)
        return self.hasExclusion || self.restoredNames.contains(name.lowercased())
            || !self.restoredNames.isEmpty && SyncItem.isConflictCopy(name)
    }

    private func follow(isByUser: Bool) {
        self.viewer.follow(
            self.folder, isByUser: isByUser, restored: self.restored,
            self.drive.entries)
    }

    // MARK: Shares and answers

    /// Records a new grant or link.
    func share(_ path: String, with reader: String) {
        self.viewer.add(reader, at: path, in: self.folder, self.drive.entries)
        self.follow(isByUser: false)
    }

    func mayHaveGainedReaders(_ path: String) -> Bool {
        self.viewer.mayHaveGainedReaders(path, in: self.folder)
    }

    /// Returns all paths of the items that have had `path`.
    func allPaths(of path: String) -> [String] {
        let ids = self.folder.occupants[path] ?? []
        return self.folder.occupants.filter { !ids.isDisjoint(with: $0.value) }.map(\.key)
    }

    /// Lets the agent download items, and create the folders above them.
    func expect(_ entries: [DriveObserver.Entry]) {
        self.restored.formUnion(entries.compactMap(\.edit))
        for entry in entries {
            self.restoredNames.formUnion(
                entry.path.lowercased().splitBytes(separator: "/").map { String($0) })
        }
        self.follow(isByUser: false)
    }

    /// Lets the agent move an item back to where the server has it.
    func expectReturn(of path: String) {
        self.returning.formUnion(self.folder.occupants[path] ?? [])
        self.follow(isByUser: false)
    }

    func confirmMove(of entries: [DriveObserver.Entry]) {
        self.viewer.allow(entries.compactMap(\.edit))
    }

    func confirmDeletion(of entries: [DriveObserver.Entry]) {
        self.confirmedDeletions.formUnion(entries.map(\.number))
    }

    /// Starts to count deletions from the drive as it is now.
    func resetDeletions() {
        let stored = Set(self.drive.entries.map(\.path))
        let unsent = self.folder.nodes.count { !stored.contains($0.item.path) }
        self.baseline = (self.drive.entries, stored.count + unsent)
    }

    // MARK: The drive

    private func checkDrive() {
        self.viewer.read(self.drive.entries, self.model)
        guard self.checksDeletions else { return }
        let numbers = self.confirmedDeletions.union(self.drive.entries.map(\.number))
        let gone = self.deletedEdits.subtracting(self.folder.nodes.compactMap(\.item.edit))
        let lost = self.baseline.entries.count { entry in
            !numbers.contains(entry.number) && entry.edit.map(gone.contains) == true
        }
        guard lost >= LossHistory.minItems, 2 * lost > self.baseline.itemCount else { return }
        self.model.fail(
            .unconfirmedDeletions,
            "\(lost) of \(self.baseline.itemCount) items were deleted, which no confirmed "
                + "question had shown")
        self.baseline = ([], 0)
    }
}
