import Catalog
import Primitives

/// An item's ID across all drives that a user can see. Sync clients use it to detect moves.
package struct SyncID: Equatable {
    /// The low bits hold the item's number, and the bits above them a hash of the drive.
    private static let itemBits = ItemNumber.bits
    private static let driveBits: UInt64 = 22

    package let drive: BucketName
    /// The numeric ID (`oc:fileid`). In the user's own drive it equals the item's number.
    package let number: UInt64

    package init(_ item: ItemNumber, in drive: BucketName, isOwn: Bool) {
        self.drive = drive
        self.number = item.rawValue + (isOwn ? 0 : Self.mark(of: drive))
    }

    /// The textual ID (`oc:id`): the zero-padded number, `oc`, and the drive's name.
    package var text: String {
        String(self.number, width: 8) + "oc\(self.drive.text)"
    }

    private static func mark(of drive: BucketName) -> UInt64 {
        let hash = StableHash.of(drive.text.utf8) & ((1 << Self.driveBits) - 1)
        return max(hash, 1) << Self.itemBits
    }

    /// Returns the item with a numeric ID, or `nil` if it is in none of these drives.
    ///
    /// - Parameter others: The drives that the user can see besides their own.
    package static func item(
        _ number: UInt64, own: BucketName, others: some Sequence<BucketName>
    ) -> DriveItem? {
        let mark = (number >> Self.itemBits) << Self.itemBits
        let item = ItemNumber(rawValue: number - mark)
        guard mark > 0 else { return DriveItem(item, in: own) }
        return others.first { Self.mark(of: $0) == mark }.map { DriveItem(item, in: $0) }
    }
}
