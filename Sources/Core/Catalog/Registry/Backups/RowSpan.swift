import OrderedStorage
import Primitives
import Wire

/// A range of rows and their decoder, for readers that fetch rows from a backup or another node.
public struct RowSpan<Row>: Sendable {
    /// A slot whose owner has the rows.
    public let slot: Slot
    public let family: Family
    public let keys: KeyRange
    public let decode: @Sendable (KeyValue) throws(FormatError) -> Row
}

/// The rows that lead from a chunk to the names of its files, and back.
public enum FileRows {
    public typealias Manifests = RowSpan<(bucket: BucketName, id: ManifestID, row: ManifestRow)>

    public static func chunks(in slots: SlotRange) -> RowSpan<(ChunkKey, ChunkRow)> {
        Self.span(Tables.chunks.rows(of: slots), slots.first) { ($0, $1) }
    }

    /// Each manifest's root comes before its parts.
    public static func manifests(in slot: Slot) -> Manifests {
        Self.manifests(Tables.manifests.rows(of: SlotRange(first: slot, last: slot)).keys, slot)
    }

    public static func manifest(_ id: ManifestID, in bucket: BucketName) -> Manifests {
        Self.manifests(KeyRange(prefix: Tables.manifests[bucket, id].bytes), bucket.slot)
    }

    public static func bucket(_ name: BucketName) -> RowSpan<Bucket> {
        Self.span(Tables.buckets[name], name.slot) { $0 }
    }

    /// A row's key is the start of the range followed by the object's key.
    public static func objects(in bucket: BucketName) -> RowSpan<([UInt8], ObjectHead)> {
        Self.span(Tables.heads.prefix(bucket), bucket.slot) { ($0.1, $1) }
    }

    public static func object(_ key: ObjectKey, in bucket: BucketName) -> RowSpan<ObjectHead> {
        Self.span(Tables.heads[bucket, key.utf8], bucket.slot) { $0 }
    }

    public static func objectVersions(in bucket: BucketName) -> RowSpan<([UInt8], ObjectVersion)> {
        Self.span(Tables.versions.prefix(bucket), bucket.slot) { ($0.1, $1) }
    }

    public static func items(in drive: BucketName) -> RowSpan<Item> {
        Self.span(Tables.items.prefix(drive), drive.slot) { $1 }
    }

    public static func children(of folder: ItemNumber, in drive: BucketName) -> RowSpan<Item> {
        Self.span(Tables.children(of: folder, in: drive), drive.slot) { $1 }
    }

    public static func child(
        _ name: ItemName, of folder: ItemNumber, in drive: BucketName
    ) -> RowSpan<Item> {
        Self.span(Tables.items[drive, .child(of: folder, key: name.key)], drive.slot) { $0 }
    }

    /// The row that says where an item's row is.
    public static func location(of item: ItemNumber, in drive: BucketName) -> RowSpan<RowSpan<Item>>
    {
        Self.span(Tables.itemLocations[drive, item], drive.slot) { location in
            Self.span(Tables.items[drive, location], drive.slot) { $0 }
        }
    }

    public static func fileVersions(in drive: BucketName) -> RowSpan<(ItemNumber, FileVersion)> {
        Self.span(Tables.fileVersions.prefix(drive), drive.slot) { ($0.1, $1) }
    }

    private static func manifests(_ keys: KeyRange, _ slot: Slot) -> Manifests {
        Manifests(slot: slot, family: CatalogFamilies.manifests, keys: keys) {
            (row) throws(FormatError) in
            let (bucket, id) = try BackupRows.manifest(ofKey: row.key)
            return (bucket, id, try ManifestRow(decoding: row.value))
        }
    }

    private static func span<Key, Value: WireMessage, Row>(
        _ rows: RowRange<Key, Value>, _ slot: Slot,
        _ make: @escaping @Sendable (Key.Field, Value) -> Row
    ) -> RowSpan<Row> {
        let table = rows.table
        return RowSpan(slot: slot, family: table.kind.family, keys: rows.keys) {
            (row) throws(FormatError) in
            make(try table.fields(ofKey: row.key), try Value(decoding: row.value))
        }
    }

    private static func span<Value: WireMessage, Row>(
        _ key: RowKey<Value>, _ slot: Slot, _ make: @escaping @Sendable (Value) -> Row
    ) -> RowSpan<Row> {
        let keys = KeyRange(start: key.bytes, end: key.bytes + [0])
        return RowSpan(slot: slot, family: key.kind.family, keys: keys) {
            (row) throws(FormatError) in make(try Value(decoding: row.value))
        }
    }
}
