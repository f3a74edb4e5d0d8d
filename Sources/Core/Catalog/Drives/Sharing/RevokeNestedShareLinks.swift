import OrderedStorage
import Primitives
import Wire

/// Revokes one page of the links to the source of a move to another drive, and to its descendants,
/// so that restoring the source from the trash doesn't revive them.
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
    /// `next` of the previous outcome, or empty for the first page.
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
        let links = try tree.view.links(below: item, from: self.start)
        try ShareLink.delete(links.items, in: entry)
        if !links.isEmpty {
            entry.invalidateAccess(to: self.drive)
            try entry.audit(
                .linkDeleted, by: self.subject, item: item.number, name: tree.title(of: item),
                in: self.drive, count: UInt32(links.count))
        }
        return .nestedLinksRevoked(next: links.next?.bytes ?? [])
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
