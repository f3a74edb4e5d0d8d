internal import COpenSSLShim
internal import Primitives

/// A 256-bit secret key. Its description is redacted, so that it cannot leak into logs.
public struct SymmetricKey: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
    public static let sizeBytes = 32
    public let bytes: [UInt8]

    /// Returns `nil` unless there are exactly 32 bytes.
    public init?(bytes: [UInt8]) {
        guard bytes.count == Self.sizeBytes else { return nil }
        self.bytes = bytes
    }

    /// Derives a key for one purpose (HKDF-SHA256 with an empty salt).
    public func derived(for purpose: [UInt8]) -> SymmetricKey {
        SymmetricKey(
            derived: HKDFSHA256.derive(
                from: self.bytes, info: purpose, sizeBytes: Self.sizeBytes))
    }

    private init(derived: [UInt8]) { self.bytes = derived }

    public var description: String { "<redacted>" }
    public var customMirror: Mirror { Mirror(self, children: []) }
}

/// AES-256-GCM (NIST SP 800-38D). A nonce must never be reused with the same key.
public enum AES256GCM {
    public static let nonceSizeBytes = 12
    public static let tagSizeBytes = 16

    /// Encrypts `plaintext` and writes the ciphertext and a 16-byte tag to `output`. The buffers
    /// may start at the same address, but must not overlap otherwise.
    public static func seal(
        _ plaintext: UnsafeRawBufferPointer, key: SymmetricKey, nonce: [UInt8],
        associated: [UInt8] = [], into output: UnsafeMutableRawBufferPointer
    ) {
        invariant(nonce.count == Self.nonceSizeBytes, "a nonce must have 12 bytes")
        invariant(
            output.count >= plaintext.count + Self.tagSizeBytes, "the output must fit the tag")
        let done = holdfast_gcm_seal(
            key.bytes, nonce, associated, associated.count,
            plaintext.baseAddress, plaintext.count,
            output.assumingMemoryBound(to: UInt8.self).baseAddress)
        invariant(done == 1, "AES-GCM encryption failed")
    }

    /// Decrypts `sealed` into the first `sealed.count - 16` bytes of `output`. If authentication
    /// fails, it zeroes those bytes and returns false.
    public static func open(
        _ sealed: UnsafeRawBufferPointer, key: SymmetricKey, nonce: [UInt8],
        associated: [UInt8] = [], into output: UnsafeMutableRawBufferPointer
    ) -> Bool {
        invariant(nonce.count == Self.nonceSizeBytes, "a nonce must have 12 bytes")
        let count = sealed.count - Self.tagSizeBytes
        guard count >= 0 else { return false }
        invariant(output.count >= count, "the output must fit the plaintext")
        let done = holdfast_gcm_open(
            key.bytes, nonce, associated, associated.count,
            sealed.baseAddress, count,
            output.assumingMemoryBound(to: UInt8.self).baseAddress)
        guard done == 1 else {
            UnsafeMutableRawBufferPointer(rebasing: output[..<count]).initializeMemory(
                as: UInt8.self, repeating: 0)
            OpenSSLErrors.clear()
            return false
        }
        return true
    }

    /// Returns the ciphertext followed by its tag.
    public static func seal(
        _ plaintext: [UInt8], key: SymmetricKey, nonce: [UInt8], associated: [UInt8] = []
    ) -> [UInt8] {
        let size = plaintext.count + Self.tagSizeBytes
        return [UInt8](unsafeUninitializedCapacity: size) { output, count in
            plaintext.withUnsafeBytes {
                Self.seal(
                    $0, key: key, nonce: nonce, associated: associated,
                    into: UnsafeMutableRawBufferPointer(output))
            }
            count = size
        }
    }

    /// Returns the plaintext, or `nil` if authentication fails.
    public static func open(
        _ sealed: ArraySlice<UInt8>, key: SymmetricKey, nonce: [UInt8], associated: [UInt8] = []
    ) -> [UInt8]? {
        let size = sealed.count - Self.tagSizeBytes
        guard size >= 0 else { return nil }
        var isAuthentic = false
        let plaintext = [UInt8](unsafeUninitializedCapacity: size) { output, count in
            isAuthentic = sealed.withUnsafeBytes {
                Self.open(
                    $0, key: key, nonce: nonce, associated: associated,
                    into: UnsafeMutableRawBufferPointer(output))
            }
            count = size
        }
        return isAuthentic ? plaintext : nil
    }
}
