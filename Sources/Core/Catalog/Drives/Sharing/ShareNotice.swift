import OrderedStorage
import Primitives
import Wire

/// A message to a recipient's group that an item was shared or unshared.
///
/// The drive's group is the authority on grants. It keeps each notice until the recipient's group
/// has recorded it, so that the recipient's list is complete even if a node fails in between.
@Wire public struct ShareNotice: WireMessage, Equatable {
    public let item: DriveItem
    public var recipient: UserName
    /// The new role, or `nil` if it was revoked.
    public let role: DriveRole?
    /// The item's name at the time of the notice.
    @Limit(CatalogLimits.itemNameBytes.upperBound) public let name: String
    public let isFolder: Bool
    public let sharedBy: UserName
    /// The change number in the drive. A later notice supersedes an earlier one.
    public let change: VersionID
    /// A file's `StoredFile.fingerprint`. It only says where to look. See `SharedFingerprintQuery`.
    @Limit(32...32) public var fingerprint: [UInt8]?

    var key: RowKey<Self> { Tables.shareNotices[self.item.drive, self.item.number, self.recipient] }
}

/// Deletes a notice that the recipient's group has recorded.
@Wire public struct ConfirmNotice: Command {
    public static let rules = CommandRules(
        tag: 72, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") public let notice: ShareNotice

    public enum Outcome: UInt8, CommandOutcome {
        case noticeConfirmed = 57
    }

    public var slot: Slot? { self.notice.item.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = self.notice.key
        // A newer notice may have replaced this one.
        if try entry.view.get(key) == self.notice { entry.delete(key) }
        return .noticeConfirmed
    }
}
