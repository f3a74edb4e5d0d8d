import OrderedStorage
import Primitives
import Wire

/// Parses the rows that say which chunks a backup needs, for readers that have no store.
package enum BackupRows {
    /// The range of the chunks' rows in the `rows` family.
    package static let chunks = KeyRange(prefix: [CatalogKeys.Kind.chunk.rawValue])
    /// The range of the buckets' rows in the `rows` family.
    package static let buckets = KeyRange(prefix: CatalogKeys.buckets)

    /// Returns the chunk, its stored size and checksum if `row` is the row of a referenced chunk.
    package static func referencedChunk(
        _ row: KeyValue
    ) throws(FormatError) -> (key: ChunkKey, sealedBytes: UInt32, checksum: UInt32)? {
        guard row.key.first == CatalogKeys.Kind.chunk.rawValue else { return nil }
        let chunk = try ChunkRow(decoding: row.value)
        guard chunk.references > 0 else { return nil }
        return (try CatalogKeys.chunk(ofKey: row.key), chunk.sealedLength, chunk.checksum)
    }

    /// Parses a key of the `manifests` family.
    package static func manifest(
        ofKey key: [UInt8]
    ) throws(FormatError) -> (bucket: BucketName, id: ManifestID) {
        var reader = KeyReader(key)
        let bucket = try reader.readBucketPrefix()
        return (bucket, ManifestID(rawValue: try reader.read()))
    }
}
