import Primitives
import Wire

/// The hashes of one block of a body that was written to a drive.
///
/// A body is divided into blocks of `CatalogLimits.blockBytes` from its start, and its chunks end
/// where its blocks do. They are the blocks of the file only if the body starts at a multiple of
/// that size, which a part of a multipart upload need not.
@Wire public struct BlockDigest: WireMessage, Equatable {
    public let sizeBytes: UInt32
    @Limit(32...32) public let sha256: [UInt8]
    public let crc32: UInt32
    /// The bytes of the chunk that follow the block. Only `SpanningBlocks` can have any.
    public var trailingBytes: UInt32 = 0
}

/// The digests of blocks that aren't aligned with an upload's parts. No edge has seen such a block
/// arrive, so the one that completes the upload reads it.
@Wire public struct SpanningBlocks: WireMessage, Equatable {
    /// The maximum number of blocks that completing an upload reads, which is 4 GiB.
    public static let maxCount = 1_024

    @Wire public struct Block: WireMessage, Equatable {
        public let digest: BlockDigest
        /// The part in which the block ends.
        public let lastPart: PartNumber
        /// The offset of the block's end in that part.
        public let end: UInt64
    }

    @Limit(Self.maxCount) public var all: [Block] = []
}
