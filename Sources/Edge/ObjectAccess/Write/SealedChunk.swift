import ChunkProtocol
import Cryptography
import IORuntime
import Primitives

/// A chunk in its stored form. It is sealed once, so every copy and every retry is identical.
@Memberwise package struct SealedChunk: Sendable {
    package let name: ChunkName
    package let plainBytes: Int
    package let body: ChunkBody
    package let frames: [SealedFrame]

    /// The sealed frames in order, in buffers of whole frames.
    package var sealed: [[UInt8]] { self.body.pieces }
    package var sealedBytes: Int { self.frames.sealedBytes }

    /// The number of bytes saved by compression.
    package var savedBytes: Int {
        self.plainBytes + self.frames.count * SealedLayout.tagBytes - self.sealedBytes
    }

    /// Seals between 1 byte and 16 MiB of plaintext.
    ///
    /// - Parameter isCompressing: Whether to compress frames when that saves enough.
    package init(
        _ plain: [UInt8], name: ChunkName, bucketKey: SymmetricKey, isCompressing: Bool = true
    ) {
        var draft = ChunkDraft(plain)
        self = draft.seal(name, bucketKey: bucketKey, isCompressing: isCompressing)
    }
}
