import Primitives
import Wire

enum ChunkRows: SlotRowKind {
    static let section: UInt8 = 3
    static let firstByte: CatalogKeys.Kind? = .chunk
    static let isIndexed = true

    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries {
        let name = try CatalogKeys.chunk(ofKey: key)
        let chunk = try ChunkRow(decoding: value)
        return IndexEntries(keys: chunk.indexKeys(of: name), repairs: RepairCount(chunk))
    }
}

/// Maps each `ChunkFingerprint` to its chunk.
enum FingerprintRows: SlotRowKind {
    static let section: UInt8 = 10
    static let firstByte: CatalogKeys.Kind? = .fingerprint
}
