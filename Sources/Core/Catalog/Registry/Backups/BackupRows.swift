import OrderedStorage
import Primitives
import Wire

/// Parses the rows that say which chunks a backup needs, for readers that have no store.
public enum BackupRows {
    /// The range of the chunks' rows in the `rows` family.
    public static let chunks = Tables.chunks.all.keys
    /// The range of the buckets' rows in the `rows` family.
    public static let buckets = Tables.buckets.all.keys

    /// Returns the chunk, its stored size and checksum if `row` is the row of a referenced chunk.
    public static func referencedChunk(
        _ row: KeyValue
    ) throws(FormatError) -> (key: ChunkKey, sealedBytes: UInt32, checksum: UInt32)? {
        guard row.key.first == Tables.chunks.kind.byte else { return nil }
        let chunk = try ChunkRow(decoding: row.value)
        guard chunk.references > 0 else { return nil }
        return (try Tables.chunks.fields(ofKey: row.key), chunk.sealedLength, chunk.checksum)
    }

    /// Parses a key of the `manifests` family.
    public static func manifest(
        ofKey key: [UInt8]
    ) throws(FormatError) -> (bucket: BucketName, id: ManifestID) {
        var reader = KeyReader(key)
        return try Key2<InBucket, ManifestID>.read(from: &reader)
    }
}
