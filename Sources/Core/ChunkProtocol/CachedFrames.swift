import Primitives

/// Consecutive frames that a store can probably read without blocking. Their reader verifies them.
@Memberwise public struct CachedFrames {
    /// Returns what it has read of the frames, or `nil` if one is evicted or invalid.
    public typealias Reader = (CachedFrames) -> [UInt8]?

    public let chunkSealedBytes: UInt32
    public let frames: [SealedFrame]
    /// Fills a buffer from an offset within the frames, or returns `false`.
    public let read: (UnsafeMutableRawBufferPointer, Int) -> Bool
}
