public import Primitives

/// A key that wraps stored secrets: access secrets, bucket keys and private URL signing keys. Only
/// meta nodes have it, and it is kept outside the metadata store.
///
/// Envelope format 1 is the version (1), the key ID (16 bytes), the nonce (12 bytes), the
/// ciphertext and the tag (16 bytes). The version, the ID and a context string are authenticated.
/// The context is not stored, so an envelope that is moved to another row does not open.
///
/// AES-GCM alone is not key-committing (Albertini et al., "How to abuse and fix authenticated
/// encryption without key commitment", USENIX Security 2022). The ID, which is derived from the
/// key, provides the commitment. Random nonces limit a key to 2^32 envelopes (NIST SP 800-38D
/// §8.3).
public struct MasterKey: Sendable {
    public static let nonceSizeBytes = AES256GCM.nonceSizeBytes
    private static let idLabel = Array("holdfast master key id 1".utf8)

    public let id: MasterKeyID
    private let key: SymmetricKey

    /// Creates a master key whose ID is a prefix of HKDF-SHA256(key, "holdfast master key id 1").
    public init(_ key: SymmetricKey) {
        let derived = key.derived(for: Self.idLabel).bytes
        guard let id = MasterKeyID(bytes: Array(derived[..<MasterKeyID.sizeBytes])) else {
            brokenInvariant("a key ID must be shorter than a key")
        }
        self.id = id
        self.key = key
    }

    /// The secret key as 64 hexadecimal digits, as stored in the key ring file.
    public var digits: String { Hex.encode(self.key.bytes) }

    /// Returns 32 secret bytes that depend only on this key and the purpose (HKDF-SHA256).
    public func derived(for purpose: String) -> [UInt8] {
        self.key.derived(for: Array(purpose.utf8)).bytes
    }

    /// Encrypts a secret into an envelope.
    ///
    /// - Parameters:
    ///   - context: The secret's purpose and owner, such as "bucket key of photos".
    ///   - nonce: 12 fresh random bytes.
    public func wrap(_ secret: [UInt8], context: String, nonce: [UInt8]) -> [UInt8] {
        let head = [WrappedSecret.version] + self.id.bytes
        return head + nonce
            + AES256GCM.seal(
                secret, key: self.key, nonce: nonce, associated: head + Array(context.utf8))
    }

    /// Decrypts an envelope. Returns `nil` if it was modified, or wrapped with another key or
    /// context.
    public func unwrap(_ envelope: [UInt8], context: String) -> [UInt8]? {
        let nonceEnd = WrappedSecret.headBytes + Self.nonceSizeBytes
        guard WrappedSecret.masterKey(of: envelope) == self.id,
            envelope.count >= nonceEnd + AES256GCM.tagSizeBytes
        else { return nil }
        let head = Array(envelope[..<WrappedSecret.headBytes])
        return AES256GCM.open(
            envelope[nonceEnd...], key: self.key,
            nonce: Array(envelope[WrappedSecret.headBytes..<nonceEnd]),
            associated: head + Array(context.utf8))
    }
}
