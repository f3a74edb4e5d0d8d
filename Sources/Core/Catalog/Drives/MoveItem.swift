import OrderedStorage
import Primitives
import Wire

/// Renames or moves a file or folder, or restores it from the trash. Moving a folder costs the same
/// as moving a file, regardless of its contents.
@Wire package struct MoveItem: DriveCommand {
    package static let rules = CommandRules(
        tag: 66, scope: .dataGroups, proposer: .edge, grows: true)

    package let drive: BucketName
    package let subject: Subject
    package let source: ItemPath
    /// The destination. A path that starts at `ItemNumber.none` is relative to the item's current
    /// folder.
    package let target: ItemPath
    package let createsParents: Bool
    /// Whether an existing file at the target gets the source's content as a new version. See
    /// `AtomicSave`.
    package let replaces: Bool
    /// A condition on the source. With `.absent` it must be in the trash, as for a restore. With
    /// any other condition it must not.
    package let precondition: ItemPrecondition

    package init(
        _ source: ItemPath, to target: ItemPath, in drive: BucketName,
        by subject: some SubjectConvertible,
        createsParents: Bool = false, replaces: Bool = false, precondition: ItemPrecondition = .none
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.source = source
        self.target = target
        self.createsParents = createsParents
        self.replaces = replaces
        self.precondition = precondition
    }

    package typealias Outcome = DriveOutcome

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .driveRefused(.noSuchDrive) }
        let source = try tree.view.find(self.source)
        guard let item = source.item else { return .driveRefused(.noSuchItem) }
        guard item.number != .root else { return .driveRefused(.isRoot) }
        if let refusal = try tree.refusal(toTake: item, from: source.folders, by: self.subject) {
            return .driveRefused(refusal)
        }
        guard source.isPresent || self.precondition == .none || self.precondition == .absent else {
            return .driveRefused(.noSuchItem)
        }
        guard self.precondition.holds(for: source.isPresent ? item : nil) else {
            return .driveRefused(.changed)
        }
        let start = self.target.start == .none ? item.folder : self.target.start
        let target = try tree.view.find(ItemPath(from: start, self.target.names))
        if let refusal = try self.refusal(for: target, of: item, source, tree) {
            return .driveRefused(refusal)
        }
        if source.isPresent, self.mayBeAtomicSave,
            let outcome = try tree.atomicSave.replace(target, with: item, by: self.subject)
        {
            return outcome
        }
        return try self.move(item, from: source, to: target, tree)
    }

    /// Whether the move may be a step of an editor's save. A client that states where it expects an
    /// item tracks items by number, so the drive must not exchange them.
    private var mayBeAtomicSave: Bool {
        if case .at = self.precondition { self.replaces } else { true }
    }

    private func refusal(
        for target: FoundPath, of item: Item, _ source: FoundPath, _ tree: DriveTree
    ) throws(StoreError) -> DriveRefusal? {
        guard let name = self.target.names.last else { return .nameTaken }
        if let refusal = try tree.refusal(of: self.subject, as: .editor, on: target.folders) {
            return refusal
        }
        if target.folders.contains(where: { $0.number == item.number }) { return .insideItself }
        if let present = target.item {
            guard target.isPresent else { return .noSuchItem }
            let isSame = present.number == item.number
            // Moving an item onto itself can only change the spelling of its name, such as its
            // case.
            let mayReplace =
                self.replaces && source.isPresent && !present.isFolder && !item.isFolder
            if !isSame, !mayReplace { return .nameTaken }
            if isSame, name == item.name { return nil }
        } else if let refusal = target.refusalToCreate(createsParents: self.createsParents) {
            return refusal
        }
        // A restored item counts against the quota again.
        if !source.isPresent, let root = target.folders.first,
            item.bytes > tree.drive.freeBytes(beside: root) ?? .max
        {
            return .quotaExceeded
        }
        return nil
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
        var moved = item
        moved.folder = folders[folders.count - 1].number
        moved.name = name
        moved.state = .present
        (moved.moved, moved.placedChange) = (tree.entry.now, tree.entry.version)
        if try tree.isShared(target.folders, beyond: source.folders) {
            moved.shared = DriveMoment(time: tree.entry.now, change: tree.entry.version)
        } else {
            // History that the former ancestors hid must stay hidden.
            let left = source.items.filter { old in !folders.contains { $0.number == old.number } }
            moved.shared = left.compactMap(\.shared).max { $0.change < $1.change }
        }
        moved.markUpdated(by: self.subject.user, tree.entry)
        try tree.write(moved, from: item)
        if self.mayBeAtomicSave { tree.atomicSave.noteRename(of: item, to: moved) }
        let marked = tree.propagate(folders, FolderDelta(of: moved, isAdded: true))
        let action: AuditAction =
            !source.isPresent ? .restored : moved.folder == item.folder ? .renamed : .moved
        let details: AuditDetails = [
            .previousName: name == item.name ? nil : item.name.description,
            .previousFolder: action == .moved ? source.folders.last.map(tree.title) : nil,
            .folder: action == .renamed ? nil : folders.last.map(tree.title),
        ]
        return try tree.report(moved, in: marked, for: self.subject, as: action, details)
    }
}
