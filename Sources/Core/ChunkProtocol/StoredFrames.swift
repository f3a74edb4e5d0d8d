import Primitives

/// Consecutive frames of a record, which a store offers to a reader in its own process. The store
/// hasn't verified their checksums, so the reader must verify or authenticate what it reads.
@Memberwise public struct StoredFrames {
    /// Returns what it has made of the frames, or `nil` if reading fails or one is invalid.
    public typealias Reader = (StoredFrames) -> [UInt8]?

    public let chunkSealedBytes: UInt32
    public let frames: [SealedFrame]
    /// Returns the frames' bytes, or `nil` if reading fails. They are in the given buffer, which
    /// has exactly their size, or else in the store's own, until the `Reader` returns.
    public let read: (UnsafeMutableRawBufferPointer) -> UnsafeRawBufferPointer?
}

/// A read from the store in the same process.
public struct LocalReadRequest: Sendable {
    /// Returns the authenticated plaintext, or `nil`. It may run on any thread, and more than once.
    public typealias Decrypt = @Sendable (StoredFrames) -> [UInt8]?

    public let request: ReadChunkRequest
    /// Gets the frames first. If it fails, the store reads them again and verifies their checksums.
    public let decrypt: Decrypt?

    public init(_ request: ReadChunkRequest, decrypt: Decrypt? = nil) {
        self.request = request
        self.decrypt = decrypt
    }
}

/// The answer to a `LocalReadRequest`: what a call would return, or else the plaintext.
public struct LocalReadResult: Sendable {
    /// The store's response. Beside plaintext, it lists no frames.
    public let head: ReadChunkResponse
    /// The frames that `head` lists.
    public let sealed: [UInt8]
    public let plain: [UInt8]?

    public init(_ head: ReadChunkResponse, sealed: [UInt8] = []) {
        (self.head, self.sealed, self.plain) = (head, sealed, nil)
    }

    public init(plain: [UInt8], chunkSealedBytes: UInt32) {
        self.head = .found(chunkSealedBytes: chunkSealedBytes, frameLengths: [])
        (self.sealed, self.plain) = ([], plain)
    }
}
