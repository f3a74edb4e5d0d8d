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
