import OrderedStorage
import Primitives
import Wire

/// Permanently deletes an item in the trash. Requires the manager role.
@Wire public struct PurgeItem: ItemCommand {
    public static let rules = CommandRules(
        tag: 69, scope: .dataGroups, proposer: .edge, destroysHistory: true)

    @Label("_") public let item: ItemNumber
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let found = try tree.view.find(ItemPath(from: self.item))
        guard let item = found.item,
            let access = try tree.view.access(of: self.subject, to: found.folders),
            found.isVisible(with: access)
        else { throw DriveRefusal.noSuchItem }
        guard access.role >= .manager else { throw DriveRefusal.forbidden }
        guard !found.isPresent else { throw DriveRefusal.notDeleted }
        // The item is in the trash only because an ancestor was deleted.
        if item.isPresent { try tree.detach(item, of: found.folders) }
        try tree.purge(item)
        return try tree.report(item, in: found.folders, for: self.subject, as: .permanentlyDeleted)
    }
}
