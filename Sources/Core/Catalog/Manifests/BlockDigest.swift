import Primitives
import Wire

/// The hashes of one block of a body that was written to a drive.
///
/// A body is divided into blocks of `CatalogLimits.blockBytes` from its start, and its chunks end
/// where its blocks do. They are the blocks of the file only if the body starts at a multiple of
/// that size, which a part of a multipart upload need not.
@Wire package struct BlockDigest: WireMessage, Equatable {
    package let sizeBytes: UInt32
    @Limit(32...32) package let sha256: [UInt8]
    package let crc32: UInt32
}

/// The digests of blocks that consist of several parts of an upload. No edge has seen such a block
/// arrive, so the one that completes the upload reads it.
@Wire package struct SpanningBlocks: WireMessage, Equatable {
    /// The maximum number of blocks that completing an upload reads, which is 4 GiB.
    package static let maxCount = 1_024

    @Wire package struct Block: WireMessage, Equatable {
        package let digest: BlockDigest
        /// The part that ends where the block does.
        package let lastPart: PartNumber
    }

    @Limit(Self.maxCount) package var all: [Block] = []
}
