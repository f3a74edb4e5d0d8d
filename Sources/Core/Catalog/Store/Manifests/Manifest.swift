import Primitives
import Wire

/// The location of a version's data. A manifest is immutable and reference-counted, so copies of an
/// object can share it. Its tags must stay below `ManifestRow.minPartFields`.
@Wire public enum Manifest: WireMessage, Equatable {
    /// The encrypted data of a small object. No store has a chunk with this name, which serves only
    /// to derive a unique key, as it does for chunks.
    @Tag(1) @Limit(CatalogLimits.inlineBytes + CatalogLimits.inlineSealBytes)
    case inline(name: ChunkName, sealed: [UInt8])
    /// At most `CatalogLimits.chunksPerRow` chunks, in order.
    @Tag(2) @Limit(CatalogLimits.chunksPerRow) case chunks([ChunkReference])
    /// Parts stored in separate rows (`ManifestPart`), which readers fetch page by page. Rows that
    /// the table doesn't list aren't part of the manifest.
    @Tag(3) case parts(PartTable)

    var isInline: Bool {
        switch self {
        case .inline: true
        case .chunks, .parts: false
        }
    }

    /// The chunks that the manifest lists directly, or `nil` if it is inline or multipart.
    var chunks: [ChunkReference]? {
        switch self {
        case .chunks(let chunks): chunks
        case .inline, .parts: nil
        }
    }
}

/// A manifest's reference to a chunk.
@Wire public struct ChunkReference: WireMessage, Equatable {
    public let name: ChunkName
    /// The plaintext size in bytes.
    @Limit(1...CatalogLimits.chunkBytes) public let plainLength: UInt32
    /// The stored size in bytes, after compression and encryption.
    @Limit(1...CatalogLimits.chunkBytes + CatalogLimits.chunkSealBytes)
    public let sealedLength: UInt32
    /// The checksum of the stored bytes, from those of the frames.
    public private(set) var checksum: UInt32 = 0
    /// The nodes that held a copy when the chunk was written. The chunk's row lists the current
    /// holders; readers fetch it only if neither these nodes nor the homes have a copy.
    @Limit(CatalogLimits.holdersPerReference) public internal(set) var holders: [NodeID] = []
    /// The hashes of the block that ends in this chunk, if they were recorded.
    public var block: BlockDigest?
}
