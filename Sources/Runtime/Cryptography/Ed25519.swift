internal import COpenSSL
internal import Primitives

/// An Ed25519 signing key (RFC 8032 §5.1).
public struct Ed25519PrivateKey: Sendable {
    public static let seedSizeBytes = 32
    private let handle: KeyHandle

    /// Creates a key from a seed, which should come from `Environment.randomBytes`. Returns `nil`
    /// unless it has 32 bytes.
    public init?(seed: [UInt8]) {
        let key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nil, seed, seed.count)
        guard seed.count == Self.seedSizeBytes, let key else {
            EVP_PKEY_free(key)
            OpenSSLErrors.clear()
            return nil
        }
        self.handle = KeyHandle(key)
    }

    /// Returns the deterministic 64-byte signature of a message.
    public func sign(_ message: [UInt8]) -> [UInt8] {
        let context = EVP_MD_CTX_new()
        defer { EVP_MD_CTX_free(context) }
        return [UInt8](unsafeUninitializedCapacity: 64) { out, count in
            count = 64
            let done =
                EVP_DigestSignInit(context, nil, nil, nil, self.handle.pointer) == 1
                && EVP_DigestSign(context, out.baseAddress, &count, message, message.count) == 1
            invariant(done && count == 64, "Ed25519 signing failed")
        }
    }

    public var publicKeyBytes: [UInt8] {
        [UInt8](unsafeUninitializedCapacity: 32) { out, count in
            count = 32
            let done = EVP_PKEY_get_raw_public_key(self.handle.pointer, out.baseAddress, &count)
            invariant(done == 1 && count == 32, "deriving an Ed25519 public key failed")
        }
    }
}

/// An Ed25519 verification key.
public struct Ed25519PublicKey: Sendable, Equatable {
    public let bytes: [UInt8]
    private let handle: KeyHandle

    /// Returns `nil` unless there are 32 bytes. It also rejects points of small order, for which
    /// anyone could forge signatures.
    public init?(bytes: [UInt8]) {
        guard bytes.count == 32, !Self.hasSmallOrder(bytes),
            let key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nil, bytes, bytes.count)
        else {
            OpenSSLErrors.clear()
            return nil
        }
        self.bytes = bytes
        self.handle = KeyHandle(key)
    }

    /// Verifies a signature. Signatures are not malleable, because OpenSSL requires S to be less
    /// than the group order (RFC 8032 §5.1.7).
    public func isValid(signature: [UInt8], of message: [UInt8]) -> Bool {
        signature.count == 64 && self.handle.verifies(signature, of: message, digest: nil)
    }

    public static func == (a: Self, b: Self) -> Bool { a.bytes == b.bytes }

    /// Compares the y coordinate with those of the eight points of small order, including
    /// non-canonical encodings, like libsodium's `ge25519_has_small_order`.
    private static func hasSmallOrder(_ bytes: [UInt8]) -> Bool {
        var y = bytes
        y[31] &= 0x7f
        return Self.smallOrder.contains(y)
    }

    private static let smallOrder: [[UInt8]] = {
        func padded(_ first: UInt8, _ rest: UInt8, _ last: UInt8) -> [UInt8] {
            [first] + [UInt8](repeating: rest, count: 30) + [last]
        }
        let order8 = [
            "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05",
            "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a",
        ].compactMap { Hex.decode($0) }
        return order8 + [
            padded(0, 0, 0), padded(1, 0, 0), padded(0xec, 0xff, 0x7f),
            padded(0xed, 0xff, 0x7f), padded(0xee, 0xff, 0x7f),
        ]
    }()
}

/// An OpenSSL key. `@unchecked Sendable`: it is immutable, and OpenSSL's reference counts are
/// atomic.
final class KeyHandle: @unchecked Sendable {
    let pointer: OpaquePointer
    init(_ pointer: OpaquePointer) { self.pointer = pointer }
    deinit { EVP_PKEY_free(self.pointer) }

    /// - Parameter digest: `nil` for Ed25519, which has its own.
    func verifies(_ signature: [UInt8], of message: [UInt8], digest: DigestMethod?) -> Bool {
        let context = EVP_MD_CTX_new()
        defer {
            EVP_MD_CTX_free(context)
            OpenSSLErrors.clear()
        }
        return EVP_DigestVerifyInit(context, nil, digest?.pointer, nil, self.pointer) == 1
            && EVP_DigestVerify(context, signature, signature.count, message, message.count) == 1
    }
}
