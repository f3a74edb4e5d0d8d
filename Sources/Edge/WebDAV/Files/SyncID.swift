import Catalog
import Primitives

/// The id of an item among everything that a user sees. Sync clients notice by it that an item has moved.
package struct SyncID: Equatable {
    /// Below the bits that tell other drives apart.
    private static let itemBits: UInt64 = 40
    private static let driveBits: UInt64 = 22

    package let drive: BucketName
    /// Some clients need a number. It is the item's own in the user's drive, and has marks of the drive in others.
    package let number: UInt64

    package init(_ item: ItemNumber, in drive: BucketName, isOwn: Bool) {
        self.drive = drive
        self.number = item.rawValue + (isOwn ? 0 : Self.mark(of: drive))
    }

    /// The digits before the letters are the number.
    package var text: String {
        let digits = String(self.number)
        return String(repeating: "0", count: max(0, 8 - digits.utf8.count)) + digits
            + "oc\(self.drive.text)"
    }

    private static func mark(of drive: BucketName) -> UInt64 {
        let hash = StableHash.of(drive.text.utf8) & ((1 << Self.driveBits) - 1)
        return max(hash, 1) << Self.itemBits
    }

    /// The item of a number that a client sends; nil if none of these drives has it.
    ///
    /// - Parameter others: besides the user's own.
    package static func item(
        _ number: UInt64, own: BucketName, others: some Sequence<BucketName>
    ) -> DriveItem? {
        let mark = (number >> Self.itemBits) << Self.itemBits
        let item = ItemNumber(rawValue: number - mark)
        guard mark > 0 else { return DriveItem(item, in: own) }
        return others.first { Self.mark(of: $0) == mark }.map { DriveItem(item, in: $0) }
    }
}
