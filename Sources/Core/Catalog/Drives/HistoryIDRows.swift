import OrderedStorage
import Primitives
import Wire

/// The history IDs of the log entries that changed a drive, which prove that a cursor is from the
/// drive's history and not from one that a restored snapshot has undone.
///
/// A folder's own row has its newest ID. A row is written here when that is replaced, so a cursor
/// lasts as long as the tombstones after it, however long its folder was quiet.
enum HistoryIDRows: SlotRowKind {
    static let section: UInt8 = 47
    static let firstByte: CatalogKeys.Kind? = .historyID
    static let isIndexed = true

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        let end = Timestamp(milliseconds: Int64(bitPattern: try StoredCount(decoding: value).value))
        return Lifespan(until: end, for: CatalogLimits.itemTombstoneLifetime)
    }

    static func keep(
        _ change: VersionID, in drive: BucketName, _ entry: OpenEntry
    ) throws(StoreError) {
        let expires = entry.now + CatalogLimits.itemTombstoneLifetime
        let row = StoredCount(UInt64(bitPattern: expires.milliseconds)).row
        try entry.slotRows.set(Self.self, Self.key(of: change, in: drive), to: row)
    }

    /// Returns whether a change is from the drive's history.
    ///
    /// - Parameter folders: The folders whose newest change it may be.
    static func contains(
        _ change: VersionID, in drive: DriveView, or folders: [Item]
    ) throws(StoreError) -> Bool {
        if folders.contains(where: { $0.change.firstOfEntry == change.firstOfEntry }) {
            return true
        }
        let key = Self.key(of: change, in: drive.name)
        return try drive.view.row(CatalogFamilies.rows, key, as: StoredCount.self) != nil
    }

    private static func key(of change: VersionID, in drive: BucketName) -> [UInt8] {
        CatalogKeys.key(.historyID) {
            $0.write(bucketPrefix: drive)
            $0.write(change.firstOfEntry.rawValue)
        }
    }
}
