public import Primitives

/// Encrypts the frames of a chunk separately, so that a range can be read and authenticated without
/// the rest.
///
/// This is format 1, which must never change. Integers are little-endian.
///
/// - Key: HKDF-SHA256 of the bucket key, with an empty salt. The info is "holdfast chunk 1"
///   followed by the chunk's name.
/// - Nonce: the frame number (8 bytes), three zeros, and 1 for the last frame or else 0. This
///   detects reordering and truncation.
/// - Associated data: for a compressed frame, its uncompressed size (4 bytes), so that compressed
///   and plain frames cannot be confused.
/// - Output: the ciphertext and a 16-byte tag.
///
/// Nonces are unique as long as a name is drawn only after its whole plaintext is in memory. A
/// process that resumes from a memory snapshot then draws another name, or seals the same bytes.
public struct FrameSealing: Sendable {
    /// The plaintext size of every frame but the last, which may be shorter. Only an empty chunk
    /// has an empty frame.
    public static let frameSizeBytes = 65_536
    public static let overheadBytes = AES256GCM.tagSizeBytes
    private static let label = Array("holdfast chunk 1".utf8)

    private let key: SymmetricKey

    public init(bucketKey: SymmetricKey, chunk: ChunkName) {
        self.init(chunkKey: Self.key(of: chunk, bucketKey: bucketKey))
    }

    public init(chunkKey: SymmetricKey) { self.key = chunkKey }

    /// Derives a chunk's key, which reveals nothing about other chunks.
    public static func key(of chunk: ChunkName, bucketKey: SymmetricKey) -> SymmetricKey {
        var info = ByteWriter(capacity: Self.label.count + 16)
        info.writeRaw(Self.label)
        info.write(chunk.high)
        info.write(chunk.low)
        return bucketKey.derived(for: info.bytes)
    }

    /// Encrypts a frame into `output`, which may start at the same address, and returns the
    /// encrypted size.
    ///
    /// - Parameter plainBytes: The uncompressed size if `frame` is compressed, or else `nil`.
    public func seal(
        _ frame: UnsafeRawBufferPointer, number: UInt64, isLast: Bool, plainBytes: Int? = nil,
        into output: UnsafeMutableRawBufferPointer
    ) -> Int {
        invariant(frame.count <= Self.frameSizeBytes, "a frame has at most 64 KiB")
        AES256GCM.seal(
            frame, key: self.key, nonce: Self.nonce(number, isLast: isLast),
            associated: Self.associated(plainBytes), into: output)
        return frame.count + Self.overheadBytes
    }

    /// Decrypts a frame into `output` and returns its size. Returns `nil` unless the bytes and all
    /// parameters match those that were sealed.
    public func open(
        _ sealed: UnsafeRawBufferPointer, number: UInt64, isLast: Bool, plainBytes: Int? = nil,
        into output: UnsafeMutableRawBufferPointer
    ) -> Int? {
        guard sealed.count <= Self.frameSizeBytes + Self.overheadBytes,
            AES256GCM.open(
                sealed, key: self.key, nonce: Self.nonce(number, isLast: isLast),
                associated: Self.associated(plainBytes), into: output)
        else { return nil }
        return sealed.count - Self.overheadBytes
    }

    public func seal(_ frame: [UInt8], number: UInt64, isLast: Bool) -> [UInt8] {
        invariant(frame.count <= Self.frameSizeBytes, "a frame has at most 64 KiB")
        return AES256GCM.seal(frame, key: self.key, nonce: Self.nonce(number, isLast: isLast))
    }

    public func open(
        _ sealed: ArraySlice<UInt8>, number: UInt64, isLast: Bool
    ) -> [UInt8]? {
        AES256GCM.open(sealed, key: self.key, nonce: Self.nonce(number, isLast: isLast))
    }

    private static func associated(_ plainBytes: Int?) -> [UInt8] {
        guard let plainBytes else { return [] }
        var length = ByteWriter(capacity: 4)
        length.write(UInt32(plainBytes))
        return length.bytes
    }

    private static func nonce(_ number: UInt64, isLast: Bool) -> [UInt8] {
        var nonce = ByteWriter(capacity: AES256GCM.nonceSizeBytes)
        nonce.write(number)
        nonce.writeRaw([0, 0, 0, isLast ? 1 : 0])
        return nonce.bytes
    }
}
