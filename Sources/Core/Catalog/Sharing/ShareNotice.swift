import OrderedStorage
import Primitives
import Wire

/// The cluster-wide ID of an item.
@Wire package struct DriveItem: WireMessage, Hashable {
    @Label("_") package let number: ItemNumber
    @Label("in") package let drive: BucketName
}

/// A message to a recipient's group that an item was shared or unshared.
///
/// The drive's group is the authority on grants. It keeps each notice until the recipient's group
/// has recorded it, so that the recipient's list is complete even if a node fails in between.
@Wire package struct ShareNotice: WireMessage, Equatable {
    package let item: DriveItem
    package var recipient: UserName
    /// The new role, or `nil` if it was revoked.
    package let role: DriveRole?
    /// The item's name at the time of the notice.
    @Limit(CatalogLimits.itemNameBytes.upperBound) package let name: String
    package let isFolder: Bool
    package let sharedBy: UserName
    /// The change number in the drive. A later notice supersedes an earlier one.
    package let change: VersionID

    var key: RowKey<Self> { Tables.shareNotices[self.item.drive, self.item.number, self.recipient] }
}

/// Deletes a notice that the recipient's group has recorded.
@Wire package struct ConfirmNotice: Command {
    package static let rules = CommandRules(
        tag: 72, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") package let notice: ShareNotice

    package enum Outcome: UInt8, CommandOutcome {
        case noticeConfirmed = 57
    }

    package var slot: Slot? { self.notice.item.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = self.notice.key
        // A newer notice may have replaced this one.
        if try entry.view.get(key) == self.notice { entry.delete(key) }
        return .noticeConfirmed
    }
}
