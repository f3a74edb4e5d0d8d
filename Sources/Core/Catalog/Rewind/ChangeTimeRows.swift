import OrderedStorage
import Primitives

/// The log entries that changed each drive, by time. They turn a time into a change number.
enum ChangeTimeRows: SlotRowKind {
    static let section: UInt8 = 48
    static let firstByte: CatalogKeys.Kind? = .changeByTime
    static let isIndexed = true

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        var reader = ByteReader(value)
        return Lifespan(from: try reader.readTimestamp(), for: CatalogLimits.historyLifetime)
    }

    static func add(_ change: VersionID, in drive: BucketName, _ entry: OpenEntry)
        throws(StoreError)
    {
        var writer = ByteWriter()
        writer.write(entry.now)
        try entry.slotRows.add(Self.self, Self.key(entry.now, change.entry, drive), writer.bytes)
    }

    /// Returns the `VersionID.entry` of the change that is dated next after a time.
    static func entry(after time: Timestamp, in drive: DriveView) throws(StoreError) -> UInt64? {
        let keys = [time, Timestamp(milliseconds: .max)].map { Self.key($0, .max, drive.name) }
        let row = try drive.view.scan(self.family, KeyRange(start: keys[0], end: keys[1])).next()
        return row?.key.suffix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
    }

    private static func key(_ time: Timestamp, _ entry: UInt64, _ drive: BucketName) -> [UInt8] {
        CatalogKeys.key(.changeByTime) {
            $0.write(bucketPrefix: drive)
            $0.write(time.milliseconds)
            $0.write(entry)
        }
    }
}
