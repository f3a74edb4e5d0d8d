import OrderedStorage
import Primitives
import Wire

/// Revokes one page of the links and grants on the source of a move to another drive, and on its
/// descendants, so that restoring the source from the trash doesn't revive them. All that is said
/// of links below holds for grants too, if the user manages the source. An editor may not revoke
/// grants, so for them the move is a deletion.
///
/// Only the user who deleted the item may do this, or with `beforeDeleting`, one who may delete it.
///
/// A move revokes the links first, and then deletes its source on the condition that the change
/// number is the same. A link that is created in between, or on a page that is already done, would
/// escape, since a new link normally changes no item. So this command marks the source as
/// `Item.isLeaving`, and a new link on or below such an item does count as a change. The deletion
/// then fails, and the source stays with the new link. Any change clears the mark, so a move that
/// never ends blocks nothing.
@Wire public struct RevokeNestedShareLinks: DriveCommand {
    public static let rules = CommandRules(tag: 222, scope: .dataGroups, proposer: .edge)

    @Label("below") public let item: DriveItem
    @Label("by") @Convertible public let subject: Subject
    /// `next` of the previous outcome, or empty for the first page. The pages of links come first.
    /// One of grants starts with an item's number, which is shorter than any position of a link.
    @Limit(NestedShareLinks.maxStartBytes) public private(set) var start: [UInt8] = []
    /// If the item is yet to be deleted, the change number that it must still have.
    public private(set) var beforeDeleting: VersionID?

    @Wire public enum Outcome: CommandOutcome {
        /// `next` is the start of the next page, or empty if this was the last one.
        @Tag(222) @Limit(NestedShareLinks.maxStartBytes) case nestedLinksRevoked(next: [UInt8])
        @Tag(92) case forbidden
        /// With `beforeDeleting`, the reason for which the deletion would be refused.
        @Tag(85) case driveRefused(DriveRefusal)
    }

    /// The rows that one page of grants may read and write.
    private static let maxRowsPerGrantPage = 1_024

    public var drive: BucketName { self.item.drive }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome {
        self.beforeDeleting == nil ? .forbidden : .driveRefused(reason)
    }

    public func apply(to tree: DriveTree) throws -> Outcome {
        let entry = tree.entry
        guard let item = try self.authorizedItem(in: tree.view) else { return .forbidden }
        if self.beforeDeleting != nil, !item.isLeaving {
            tree.replace(item, with: item.with(\.isLeaving, true))
        }
        if self.start.count == MemoryLayout<UInt64>.size {
            return try self.revokeGrants(below: item, from: ItemNumber(atEndOf: self.start), tree)
        }
        let links = try tree.view.links(below: item, from: self.start)
        try ShareLink.delete(links.items, in: entry)
        if !links.isEmpty {
            entry.invalidateAccess(to: self.drive)
            try entry.audit(
                .linkDeleted, by: self.subject, item: item.number, name: tree.title(of: item),
                in: self.drive, count: UInt32(links.count))
        }
        if let next = links.next { return .nestedLinksRevoked(next: next.bytes) }
        return try self.revokeGrants(below: item, from: ItemNumber(rawValue: 0), tree)
    }

    /// Revokes a page of grants. For a folder, all pages together examine each shared item of the
    /// drive.
    private func revokeGrants(
        below top: Item, from start: ItemNumber, _ tree: DriveTree
    ) throws(StoreError) -> Outcome {
        let (entry, drive) = (tree.entry, self.drive)
        guard let above = try tree.view.folders(above: top),
            try tree.view.rights(of: self.subject, to: above + [top])?.role == .manager
        else { return .nestedLinksRevoked(next: []) }
        let lastRow = entry.meter.remainingRows - Self.maxRowsPerGrantPage
        let range =
            top.isFolder ? Tables.grants.prefix(drive) : Tables.grants.prefix(drive, top.number)
        let rows = entry.view.scan(
            range.from(Tables.grants.prefix(drive, top.isFolder ? start : top.number).prefix))
        while let row = try rows.next() {
            let (_, number, recipient) = try row.fields()
            guard entry.meter.remainingRows > lastRow else {
                // The next page begins with the same item, whose revoked grants are gone by then.
                return .nestedLinksRevoked(
                    next: Array(Tables.grants.prefix(drive, number).prefix.suffix(8)))
            }
            guard let item = try tree.view.item(number),
                let folders = try tree.view.folders(above: item),
                number == top.number || folders.contains(where: { $0.number == top.number })
            else {
                rows.seek(past: Tables.grants.prefix(drive, number))
                continue
            }
            let role = try row.value().role
            try tree.setGrant(nil, of: recipient, on: item, in: folders, by: self.subject.user)
            try entry.audit(
                .unshared, by: self.subject, item: number, name: tree.title(of: item), in: drive,
                details: [.user: recipient.text, .previousRole: "\(role)"])
        }
        return .nestedLinksRevoked(next: [])
    }

    /// Advances the change number of a newly shared item or its ancestor, if one `isLeaving`, so
    /// that its move fails instead of missing the link or grant.
    ///
    /// - Parameter items: The item's ancestors from the root down, followed by the item.
    static func interruptMoves(of items: [Item], in tree: DriveTree) {
        guard let item = items.last, items.contains(where: \.isLeaving) else { return }
        // A file's new ETag looks like an edit, so it gets one only if it is the source itself.
        if !item.isFolder, item.isLeaving {
            var file = item
            file.recordChange(tree.entry.version)
            tree.replace(item, with: file)
        }
        tree.propagate(items.filter(\.isFolder), FolderDelta())
    }

    /// Returns the item if the subject may revoke its links.
    private func authorizedItem(in drive: DriveView) throws -> Item? {
        guard let item = try drive.item(self.item.number) else { throw DriveRefusal.noSuchItem }
        let path = ItemPath(from: item.number)
        if let change = self.beforeDeleting {
            let found = try drive.find(path)
            guard found.isPresent else { throw DriveRefusal.noSuchItem }
            try drive.requireRemovable(item, from: found.folders, by: self.subject)
            guard item.change == change else { throw DriveRefusal.changed }
            return item
        }
        guard case .deleted(_, let deleter) = item.state, deleter == self.subject.user else {
            return nil
        }
        // The right user isn't enough for a session with a scope, which may exclude this item.
        guard self.subject.scope != nil else { return item }
        return try drive.rights(of: self.subject, to: drive.find(path).items) == nil ? nil : item
    }
}
