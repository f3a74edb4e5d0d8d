import ChunkProtocol
import Cryptography
import Primitives

/// A chunk as stores hold it. It is sealed once, and every copy and every retry has the same bytes.
package struct SealedChunk: Sendable {
    package let name: ChunkName
    package let plainBytes: Int
    /// The sealed frames in order, in pieces of whole frames.
    package let sealed: [[UInt8]]
    package let frames: [SealedFrame]
    package let sealedBytes: Int

    /// How many bytes compression saved.
    package var savedBytes: Int {
        self.plainBytes + self.frames.count * SealedLayout.tagBytes - self.sealedBytes
    }

    init(name: ChunkName, plainBytes: Int, sealed: [[UInt8]], frames: [SealedFrame]) {
        self.name = name
        self.plainBytes = plainBytes
        self.sealed = sealed
        self.frames = frames
        self.sealedBytes = frames.sealedBytes
    }

    /// Seals 1...16 MiB of plain bytes.
    ///
    /// - Parameter isCompressing: whether to compress frames if that saves enough.
    package init(
        _ plain: [UInt8], name: ChunkName, bucketKey: SymmetricKey, isCompressing: Bool = true
    ) {
        var draft = ChunkDraft(plain)
        self = draft.seal(name, bucketKey: bucketKey, isCompressing: isCompressing)
    }
}
