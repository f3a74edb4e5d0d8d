import Primitives
import Wire

/// The hashes of one block, which are stored with the chunk in which the block ends.
///
/// A body is divided into blocks of `CatalogLimits.blockBytes` from its start, and its chunks end
/// where its blocks do. They are the blocks of the file only if the body starts at a multiple of
/// that size, which a part of a multipart upload need not.
///
/// Uploads reuse chunks in any order, and a digest travels with its chunk. If a block consists of
/// the chunks A and B, its digest is stored with B, and is still there when a later file has X
/// before B. So a digest says which stored bytes it covers, and `FileBlocks` ignores it for any
/// others. A block within one chunk needs nothing more for that, since a chunk never changes. A
/// longer one needs `chunkNames`.
@Wire public struct BlockDigest: WireMessage, Equatable {
    public let sizeBytes: UInt32
    @Limit(32...32) public let sha256: [UInt8]
    public let crc32: UInt32
    /// The bytes of the chunk that follow the block. Only `SpanningBlocks` can have any.
    public var trailingBytes: UInt32 = 0
    /// The SHA-256 of the names of the block's chunks, in order, if there are several.
    @Limit(32...32) public var chunkNames: [UInt8]?
}

extension ChunkReference {
    /// Whether the chunk has a digest that also covers earlier chunks, but doesn't say which.
    /// Release 0.2.0 wrote those, and an editor could make them wrong.
    public var hasUnboundDigest: Bool {
        guard let block, block.chunkNames == nil else { return false }
        return UInt64(block.sizeBytes) + UInt64(block.trailingBytes) > UInt64(self.plainLength)
    }
}

extension ManifestPart {
    /// Whether release 0.2.0 may have copied `sha256` from an unbound digest. It did so only for a
    /// part that was one block of another file. An edge has computed that of every other part.
    public var mayHaveUnboundHash: Bool {
        self.size <= CatalogLimits.blockBytes && ManifestRow.part(self).chunks.count > 1
            && !PlantedBug.trustUnboundDigests.isPlanted
    }
}

/// The digests of blocks that aren't aligned with an upload's parts. No edge has seen such a block
/// arrive, so the one that completes the upload reads it.
@Wire public struct SpanningBlocks: WireMessage, Equatable {
    /// The maximum number of blocks that completing an upload reads, which is 4 GiB.
    public static let maxCount = 1_024

    @Wire public struct Block: WireMessage, Equatable {
        public var digest: BlockDigest
        /// The part in which the block ends.
        public let lastPart: PartNumber
        /// The offset of the block's end in that part.
        public let end: UInt64
    }

    @Limit(Self.maxCount) public var all: [Block] = []
}
