import ChunkProtocol
import Cryptography
import Primitives

/// A chunk in its stored form. It is sealed once, so every copy and every retry is identical.
@Memberwise package struct SealedChunk: Sendable {
    package let name: ChunkName
    package let plainBytes: Int
    /// The sealed frames in order, in buffers of whole frames.
    package let sealed: [[UInt8]]
    package let frames: [SealedFrame]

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
