import OrderedStorage
import Primitives
import Wire

/// Permanently deletes everything in a drive's trash. Requires the manager role on the root.
///
/// The command only marks the items, and the group removes their rows later, so a trash of any size
/// can be emptied.
@Wire public struct EmptyTrash: DriveCommand {
    public static let rules = CommandRules(
        tag: 77, scope: .dataGroups, proposer: .edge, isIdempotent: true, destroysHistory: true)

    @Label("of") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject

    public enum Outcome: UInt8, CommandOutcome {
        case trashEmptied = 90
        /// The command used up its row budget. Submit it again to continue.
        case trashNotEmpty = 91
        case noSuchBucket = 21
        case forbidden = 92
    }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome {
        reason == .noSuchDrive ? .noSuchBucket : .forbidden
    }

    public func apply(to tree: DriveTree) throws -> Outcome {
        let entry = tree.entry
        guard let root = try tree.view.item(.root),
            let access = try tree.view.access(of: self.subject, to: [root])
        else { return .noSuchBucket }
        guard access.role >= .manager else { return .forbidden }
        let cursor = entry.view.scan(Tables.trash.prefix(self.drive))
        // The index is ordered newest first, so the first item that is hidden from the user should
        // be followed only by hidden ones. But a wrong clock can put older deletions on top, so the
        // scan stops only after many.
        var hiddenLeft = CatalogLimits.rowsPerResumableStep / 8
        while hiddenLeft > 0, let row = try cursor.next() {
            guard entry.hasSpareRows else { return .trashNotEmpty }
            guard let item = try tree.view.item(ItemNumber(atEndOf: row.key.bytes)),
                case .deleted = item.state
            else { continue }
            // Items deleted before the user got access are kept.
            if access.seesHistory(at: item.placedChange) {
                tree.markPurged(item)
            } else {
                hiddenLeft -= 1
            }
        }
        try entry.audit(.permanentlyDeleted, by: self.subject, name: "trash", in: self.drive)
        return .trashEmptied
    }
}
