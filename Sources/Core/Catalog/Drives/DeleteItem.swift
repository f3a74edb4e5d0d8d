import OrderedStorage
import Primitives
import Wire

/// Moves a file or folder to the trash.
@Wire public struct DeleteItem: ItemCommand {
    public static let rules = CommandRules(tag: 68, scope: .dataGroups, proposer: .edge)

    @Label("_") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    /// Whether to also delete implicit folders (`FolderSums.isImplicit`) that become empty.
    public private(set) var prunesImplicitParents = false
    /// The kind of item that the client expects. Any other kind is refused as `changed`.
    public private(set) var expected: ExpectedItem = .anything
    public private(set) var precondition: ItemPrecondition = .none
    /// Whether it is the original of a move to another drive. See `HistoryAllowance`.
    public private(set) var isMoved = false
    /// Whether to refuse an item that itself has a grant or a link. With `isMoved`, a folder is
    /// also refused if an item below it has one, or if it has more than `maxItemsSearched` items.
    public var requiresUnshared = false

    /// The items in a moved folder and its trash that `requiresUnshared` examines at most.
    public static let maxItemsSearched = CatalogLimits.filesPerCommand

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let found = try tree.view.find(self.path)
        guard let item = found.item, found.isPresent else { throw DriveRefusal.noSuchItem }
        try tree.view.requireRemovable(item, from: found.folders, by: self.subject)
        guard self.expected.holds(for: item), self.precondition.holds(for: item) else {
            throw DriveRefusal.changed
        }
        if self.requiresUnshared, try self.mayBeShared(item, in: tree) { throw DriveRefusal.shared }
        var (top, folders) = (item, found.folders)
        while self.prunesImplicitParents, let folder = folders.last, folder.isOnlyFor(top) {
            // Pruning a shared folder would take it away from those with whom it is shared.
            if try tree.isShared([folder], beyond: []) { break }
            guard try tree.allows(.editor, to: self.subject, on: folders.dropLast()) else { break }
            top = folder
            folders.removeLast()
        }
        if self.isMoved {
            tree.allowance.noteMove(of: top)
            // A file without shares is deleted without the revocation that would have marked it.
            top.isLeaving = true
        }
        let deleted = try tree.delete(top, in: folders, by: self.subject.user)
        if tree.atomicSave.isRedundantBackup(top) { tree.markPurged(deleted) }
        return try tree.report(deleted, in: folders, for: self.subject, as: .deleted)
    }

    private func mayBeShared(_ top: Item, in tree: DriveTree) throws(StoreError) -> Bool {
        var (pending, count) = ([top], 0)
        while let item = pending.popLast() {
            if try tree.hasShareOrLink(item) { return true }
            guard self.isMoved, item.isFolder else { continue }
            // The links of a deleted child would work again once both are restored.
            let rows = tree.entry.view.scan(Tables.contents(of: item.number, in: self.drive))
            while let row = try rows.next() {
                count += 1
                guard count <= Self.maxItemsSearched else { return true }
                pending.append(try row.value())
            }
        }
        return false
    }
}

/// The kind of item that an S3 client, which has no notion of folders, means to delete. Raw values
/// are stored and never change.
public enum ExpectedItem: UInt8, CaseIterable, WireMessage {
    case anything = 0
    case file = 1
    case emptyFolder = 2

    func holds(for item: Item) -> Bool {
        switch self {
        case .anything: true
        case .file: !item.isFolder
        case .emptyFolder: item.sums?.isEmpty ?? false
        }
    }
}

extension Item {
    /// Returns whether this is an implicit folder that contains nothing but `item`.
    fileprivate func isOnlyFor(_ item: Item) -> Bool {
        guard let sums = self.sums, sums.isImplicit else { return false }
        let below = item.sums.map { $0.files + $0.folders + 1 } ?? 1
        return sums.files + sums.folders == below
    }
}

extension DriveView {
    /// Checks that the subject may remove an item from its folder. A role on the item alone allows
    /// changing the item, but not its folder.
    func requireRemovable(_ item: Item, from folders: [Item], by subject: Subject) throws {
        guard item.number != .root else { throw DriveRefusal.isRoot }
        guard let access = try self.access(of: subject, to: folders) else {
            // Only a user who can see the item gets `forbidden`. For others, that answer would
            // reveal that it exists.
            try self.require(.viewer, of: subject, on: [item])
            throw DriveRefusal.forbidden
        }
        guard FoundPath(folders: folders, item: item, missing: []).isVisible(with: access) else {
            throw DriveRefusal.noSuchItem
        }
        guard access.role >= .editor else { throw DriveRefusal.forbidden }
    }
}

extension DriveTree {
    /// Moves an item to the trash.
    @discardableResult
    func delete(_ item: Item, in folders: [Item], by user: UserName) throws(StoreError) -> Item {
        try self.detach(item, of: folders)
        try self.watch.noteDeletion(of: item, in: folders)
        var deleted = item
        deleted.state = .deleted(at: self.entry.now, by: user)
        deleted.retentionDays = try self.retain(item)
        deleted.placedChange = self.entry.version
        deleted.recordChange(self.entry.version)
        // This tells `SharedCopySweep` that the owner has moved the item to another drive.
        deleted.isLeaving =
            item.isLeaving && self.drive.derived.hasSharedCopies && self.subject?.isHarmless == true
        try self.write(deleted, from: item)
        self.drive.addToTrash(FolderDelta(of: item, isAdded: true))
        return deleted
    }
}
