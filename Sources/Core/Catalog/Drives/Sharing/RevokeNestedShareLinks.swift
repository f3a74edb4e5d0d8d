import OrderedStorage
import Primitives
import Wire

/// Revokes one page of the links to a deleted item and its descendants, so that restoring it
/// doesn't revive them. This is the last step of a move to another drive.
///
/// Only the user who deleted the item may do this.
@Wire public struct RevokeNestedShareLinks: DriveCommand {
    public static let rules = CommandRules(tag: 222, scope: .dataGroups, proposer: .edge)

    @Label("below") public let item: DriveItem
    @Label("by") @Convertible public let subject: Subject
    /// `next` of the previous outcome, or empty for the first page.
    @Limit(NestedShareLinks.maxStartBytes) public private(set) var start: [UInt8] = []

    @Wire public enum Outcome: CommandOutcome {
        /// `next` is the start of the next page, or empty if this was the last one.
        @Tag(222) @Limit(NestedShareLinks.maxStartBytes) case nestedLinksRevoked(next: [UInt8])
        @Tag(92) case forbidden
    }

    public var drive: BucketName { self.item.drive }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome { .forbidden }

    public func apply(to tree: DriveTree) throws -> Outcome {
        let entry = tree.entry
        guard let item = try tree.view.item(self.item.number),
            case .deleted(_, let deleter) = item.state, deleter == self.subject.user
        else { return .forbidden }
        // The right user isn't enough for a session with a scope, which may exclude this item.
        if self.subject.scope != nil {
            let items = try tree.view.find(ItemPath(from: item.number)).items
            guard try tree.view.rights(of: self.subject, to: items) != nil else {
                return .forbidden
            }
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
}
