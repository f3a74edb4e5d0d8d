internal import OrderedStorage
internal import Primitives
internal import Wire

enum ChunkRows: SlotRowKind {
    static let section: UInt8 = 3
    static let firstByte: CatalogKeys.Kind? = .chunk
    static let leavesTraces = true

    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> SlotRowTraces {
        let name = try CatalogKeys.chunk(ofKey: key)
        let chunk = try ChunkRow(decoding: value)
        return SlotRowTraces(index: chunk.traces(of: name), repairs: RepairCount(chunk))
    }
}

/// The chunk for each fingerprint: see `ChunkFingerprint`.
enum FingerprintRows: SlotRowKind {
    static let section: UInt8 = 10
    static let firstByte: CatalogKeys.Kind? = .fingerprint
}
