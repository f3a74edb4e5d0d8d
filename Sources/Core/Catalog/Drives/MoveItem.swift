import OrderedStorage
import Primitives
import Wire

/// Renames or moves a file or folder, or restores it from the trash. Moving a folder costs the same
/// as moving a file, regardless of its contents.
@Wire public struct MoveItem: ItemCommand {
    public static let rules = CommandRules(
        tag: 66, scope: .dataGroups, proposer: .edge, grows: true)

    @Label("_") public let source: ItemPath
    /// The destination. A path that starts at `ItemNumber.none` is relative to the item's current
    /// folder.
    @Label("to") public let target: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    public private(set) var createsParents = false
    /// Whether an existing file at the target gets the source's content as a new version. See
    /// `AtomicSave`.
    public private(set) var replaces = false
    /// A condition on the source. With `.absent` it must be in the trash, as for a restore. With
    /// any other condition it must not.
    public private(set) var precondition: ItemPrecondition = .none
    public var readers: ReadersCondition?

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let source = try tree.view.find(self.source)
        guard let item = source.item else { throw DriveRefusal.noSuchItem }
        try tree.view.requireRemovable(item, from: source.folders, by: self.subject)
        guard source.isPresent || self.precondition == .none || self.precondition == .absent else {
            throw DriveRefusal.noSuchItem
        }
        guard self.precondition.holds(for: source.isPresent ? item : nil) else {
            throw DriveRefusal.changed
        }
        let start = self.target.start == .none ? item.folder : self.target.start
        let target = try tree.view.find(ItemPath(from: start, self.target.names))
        try self.check(target, for: item, source, tree)
        try tree.readers.require(self.readers, from: source.folders, to: target.folders)
        if source.isPresent, self.mayBeAtomicSave,
            let outcome = try tree.atomicSave.replace(target, with: item, by: self.subject)
        {
            return outcome
        }
        return try self.move(item, from: source, to: target, tree)
    }

    /// Whether the move may be a step of an editor's save. A client that states where it expects an
    /// item tracks items by number, so the drive must not exchange them. Nor may content that is
    /// moved on a condition about its readers end up in an item with shares of its own.
    private var mayBeAtomicSave: Bool {
        guard self.readers == nil else { return false }
        return if case .at = self.precondition { self.replaces } else { true }
    }

    private func check(
        _ target: FoundPath, for item: Item, _ source: FoundPath, _ tree: DriveTree
    ) throws {
        guard let name = self.target.names.last else { throw DriveRefusal.nameTaken }
        try tree.view.require(.editor, of: self.subject, on: target.folders)
        if target.folders.contains(where: { $0.number == item.number }) {
            throw DriveRefusal.insideItself
        }
        if let present = target.item {
            guard target.isPresent else { throw DriveRefusal.noSuchItem }
            let isSame = present.number == item.number
            // Moving an item onto itself can only change the spelling of its name, such as its
            // case.
            let mayReplace =
                self.replaces && source.isPresent && !present.isFolder && !item.isFolder
            if !isSame, !mayReplace { throw DriveRefusal.nameTaken }
            if isSame, name == item.name { return }
        } else {
            try target.requireCreatable(createsParents: self.createsParents)
        }
        // A restored item counts against the quota again.
        if !source.isPresent, let root = target.folders.first,
            item.bytes > tree.drive.freeBytes(beside: root) ?? .max
        {
            throw DriveRefusal.quotaExceeded
        }
    }

    private func move(
        _ item: Item, from source: FoundPath, to target: FoundPath, _ tree: DriveTree
    ) throws(StoreError) -> DriveOutcome {
        guard let name = self.target.names.last else {
            brokenInvariant("a missing target must be refused earlier")
        }
        try tree.detach(item, of: source.folders)
        // Detaching may have updated the target's ancestors, so read them again.
        let above = try tree.view.find(
            ItemPath(from: target.folders[target.folders.count - 1].number))
        guard let folder = above.item else {
            brokenInvariant("the target folder disappeared during a move")
        }
        let folders = try tree.createFolders(
            target.missing.dropLast(), in: above.folders + [folder], by: self.subject.user)
        let outcome = try Self.attach(
            item, from: source.folders, as: name, in: folders, origin: source, by: self.subject,
            tree)
        if self.mayBeAtomicSave, case .itemChanged(let moved) = outcome {
            tree.atomicSave.noteRename(of: item, to: moved.item)
        }
        return outcome
    }

    /// Puts a detached item into the last of `folders`, and audits the move.
    ///
    /// - Parameters:
    ///   - above: The ancestors of the item's row.
    ///   - origin: The item and its ancestors before the command, whose names are audited.
    static func attach(
        _ item: Item, from above: [Item], as name: ItemName, in folders: [Item], origin: FoundPath,
        by subject: Subject, _ tree: DriveTree
    ) throws(StoreError) -> DriveOutcome {
        var moved = item
        moved.folder = folders[folders.count - 1].number
        moved.name = name
        moved.state = .present
        (moved.moved, moved.placedChange) = (tree.entry.now, tree.entry.version)
        // The contents keep their old change numbers. Without this mark, a walk over the changes
        // couldn't tell that all of them are new in this place.
        if item.isFolder, moved.folder != item.folder || !item.isPresent {
            moved.arrivedChange = tree.entry.version
        }
        // The item enters a shared folder. Those who get access that way must not see its earlier
        // versions, or what was deleted in it before.
        if try tree.isShared(folders, beyond: above) {
            moved.shared = DriveMoment(time: tree.entry.now, change: tree.entry.version)
        } else {
            // History that the former ancestors hid must stay hidden.
            let kept = Set(folders.map(\.number))
            let left = (above + [item]).filter { !kept.contains($0.number) }
            moved.shared = left.compactMap(\.shared).max { $0.change < $1.change }
        }
        moved.markUpdated(by: subject.user, tree.entry)
        try tree.write(moved, from: item)
        let marked = tree.propagate(folders, FolderDelta(of: moved, isAdded: true))
        let action: AuditAction =
            !origin.isPresent ? .restored : moved.folder == item.folder ? .renamed : .moved
        if action == .renamed { tree.watch.noteRename(of: item, in: marked) }
        if action == .restored { tree.watch.noteRepair() }
        let formerName = origin.item?.name ?? item.name
        let details: AuditDetails = [
            .previousName: name == formerName ? nil : formerName.description,
            .previousFolder: action == .moved ? origin.folders.last.map(tree.title) : nil,
            .folder: action == .renamed ? nil : folders.last.map(tree.title),
        ]
        return try tree.report(moved, in: marked, for: subject, as: action, details)
    }
}
