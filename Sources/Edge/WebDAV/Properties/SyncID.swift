import Catalog
import DriveAccess
import Primitives

/// An item's ID across all drives that a user can see. Sync clients use it to detect moves.
package struct SyncID: Equatable {
    /// The low bits hold the item's number, and the bits above them a hash of the drive.
    private static let itemBits = ItemNumber.bits
    /// The path of an internal link, up to the numeric ID. The apps build such links themselves.
    static let linkPrefix = "/index.php/f/"

    package let drive: BucketName
    /// The numeric ID (`oc:fileid`). In the user's own drive it equals the item's number.
    package let number: UInt64

    package init(_ item: ItemNumber, in drive: BucketName, isOwn: Bool) {
        self.drive = drive
        self.number = item.rawValue + (isOwn ? 0 : drive.fileIDOffset)
    }

    /// The textual ID (`oc:id`): the zero-padded number, `oc`, and the drive's name.
    package var text: String {
        String(self.number, width: 8) + "oc\(self.drive.text)"
    }

    /// Returns the numeric ID in the path of an internal link, or `nil` for any other path.
    package static func number(inLink path: ArraySlice<UInt8>) -> UInt64? {
        guard path.starts(with: Self.linkPrefix.utf8) else { return nil }
        return UInt64(String(repairing: path.dropFirst(Self.linkPrefix.utf8.count)))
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
        return others.first { $0.fileIDOffset == mark }.map { DriveItem(item, in: $0) }
    }
}
