/// The division of a chunk's plaintext into 64 KiB frames.
///
/// Each frame is compressed if that pays off, encrypted separately and followed by its tag, so a
/// range read touches only the frames that it covers. Their `SealedFrame`s give their offsets in
/// the encrypted chunk.
public struct SealedLayout: Equatable, Sendable {
    /// The plaintext size of a frame. Only the last may be shorter.
    public static let frameBytes = 65_536
    /// The size of the AES-256-GCM authentication tag after each frame.
    public static let tagBytes = 16
    /// The maximum plaintext size of a chunk.
    public static let maxChunkBytes = 16 << 20

    public let plainBytes: Int

    /// Returns `nil` unless `plainBytes` is in 1...`maxChunkBytes`. An empty object has no chunk.
    public init?(plainBytes: Int) {
        guard (1...Self.maxChunkBytes).contains(plainBytes) else { return nil }
        self.plainBytes = plainBytes
    }

    public var frameCount: Int { (self.plainBytes + Self.frameBytes - 1) / Self.frameBytes }

    /// Returns the plaintext range of a frame within the chunk.
    public func plainRange(ofFrame index: Int) -> Range<Int> {
        let start = index * Self.frameBytes
        return start..<min(start + Self.frameBytes, self.plainBytes)
    }
}
