internal import COpenSSL
internal import COpenSSLShim
internal import Primitives
public import Signing

/// HMAC with SHA-256 (RFC 2104).
public enum HMACSHA256 {
    public static let sizeBytes = 32

    public static func authenticate(
        _ bytes: UnsafeRawBufferPointer, key: UnsafeRawBufferPointer
    ) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: Self.sizeBytes) { out, count in
            let done = holdfast_hmac_sha256(
                key.baseAddress, key.count, bytes.baseAddress, bytes.count, out.baseAddress)
            invariant(done == 1, "computing an HMAC failed")
            count = Self.sizeBytes
        }
    }

    public static func authenticate(_ bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        key.withUnsafeBytes { key in
            bytes.withUnsafeBytes { Self.authenticate($0, key: key) }
        }
    }

    /// Returns the first 8 bytes of the HMAC of each of many messages, as a little-endian number.
    /// The key is hashed only once, which halves the work for short messages.
    ///
    /// - Parameter ends: The offset in `bytes` at which each message ends, and the next begins.
    public static func truncatedCodes(of bytes: [UInt8], endingAt ends: [Int], key: [UInt8])
        -> [UInt64]
    {
        var start = 0
        for end in ends {
            invariant(start <= end && end <= bytes.count, "messages lie within their buffer")
            start = end
        }
        var codes = [UInt64](repeating: 0, count: ends.count)
        let done = holdfast_hmac_sha256_each(key, key.count, bytes, ends, ends.count, &codes)
        invariant(done == 1, "computing an HMAC failed")
        return codes.map { UInt64(littleEndian: $0) }
    }
}

/// HMAC with SHA-1 (RFC 2104), for external protocols that require it. HMAC does not depend on
/// SHA-1's collision resistance (RFC 6194 §3.3).
public enum HMACSHA1 {
    private static let blockBytes = 64

    public static func authenticate(_ bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        var block = key.count > Self.blockBytes ? SHA1.hash(key) : key
        block += [UInt8](repeating: 0, count: Self.blockBytes - block.count)
        let inner = SHA1.hash(block.map { $0 ^ 0x36 } + bytes)
        return SHA1.hash(block.map { $0 ^ 0x5c } + inner)
    }
}

/// HKDF with SHA-256 (RFC 5869), which derives independent keys from one strong key.
public enum HKDFSHA256 {
    /// The maximum output size: 255 blocks (RFC 5869 §2.3).
    public static let outputLimitBytes = 255 * 32

    /// Derives key material from a secret.
    ///
    /// - Parameters:
    ///   - info: The purpose of the key. Different values give unrelated keys.
    ///   - sizeBytes: From 1 to `outputLimitBytes`.
    public static func derive(
        from secret: [UInt8], salt: [UInt8] = [], info: [UInt8], sizeBytes: Int
    ) -> [UInt8] {
        invariant(
            sizeBytes > 0 && sizeBytes <= Self.outputLimitBytes, "invalid HKDF output size")
        // An empty salt means a block of zeros (§2.2), which HMAC's key padding provides.
        let pseudorandomKey = HMACSHA256.authenticate(secret, key: salt)
        var output: [UInt8] = []
        var block: [UInt8] = []
        var counter: UInt8 = 1
        while output.count < sizeBytes {
            block = HMACSHA256.authenticate(block + info + [counter], key: pseudorandomKey)
            output += block
            counter &+= 1
        }
        return Array(output.prefix(sizeBytes))
    }
}

/// The primitives that `Signing` needs, implemented with OpenSSL.
public struct OpenSSLPrimitives: SigningPrimitives {
    public init() {}

    public func sha256(_ bytes: [UInt8]) -> [UInt8] { SHA256.hash(bytes) }

    public func hmacSHA256(_ bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        HMACSHA256.authenticate(bytes, key: key)
    }
}

/// Compares secrets in a time that depends only on their lengths.
public enum ConstantTime {
    public static func equal(_ a: [UInt8], _ b: [UInt8]) -> Bool {
        a.count == b.count && CRYPTO_memcmp(a, b, a.count) == 0
    }
}

/// scrypt (RFC 7914), a deliberately slow and memory-hard password hash. Run it in the compute
/// lane.
public enum Scrypt {
    /// The cost parameters. A derivation uses 128 * `blockSize` * 2^`costBits` bytes of memory.
    @Memberwise public struct Cost: Hashable, Sendable {
        public var costBits: UInt8
        public var blockSize: UInt8
        public var parallelism: UInt8
    }

    /// The maximum memory for one derivation, regardless of the stored cost.
    public static let memoryLimitBytes: UInt64 = 256 << 20

    /// Hashes a password. Returns `nil` if the cost violates RFC 7914 or the memory limit.
    public static func derive(
        password: [UInt8], salt: [UInt8], cost: Cost, sizeBytes: Int = 32
    ) -> [UInt8]? {
        guard (1...24).contains(cost.costBits), cost.blockSize > 0, cost.parallelism > 0,
            sizeBytes > 0
        else { return nil }
        var done: Int32 = 0
        let key = [UInt8](unsafeUninitializedCapacity: sizeBytes) { out, count in
            password.withUnsafeBytes { password in
                salt.withUnsafeBufferPointer { salt in
                    done = EVP_PBE_scrypt(
                        password.bindMemory(to: CChar.self).baseAddress, password.count,
                        salt.baseAddress, salt.count, 1 << UInt64(cost.costBits),
                        UInt64(cost.blockSize), UInt64(cost.parallelism), Self.memoryLimitBytes,
                        out.baseAddress, sizeBytes)
                }
            }
            count = done == 1 ? sizeBytes : 0
        }
        OpenSSLErrors.clear()
        return done == 1 ? key : nil
    }
}
