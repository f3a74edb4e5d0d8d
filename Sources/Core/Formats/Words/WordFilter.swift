import Primitives

/// A Bloom filter of the tokens of a text, which are keyed hashes of its terms.
///
/// Because of the salt, two filters don't show which tokens they share (Goh, "Secure Indexes",
/// 2003). About one absent token in 1,700 passes, and more beyond 32,000 tokens. Rows store the
/// bytes, so their meaning must never change.
public struct WordFilter: Sendable {
    public static let maxBytes = 64 << 10
    private static let saltBytes = 8
    private static let minBytes = Self.saltBytes + 32
    private static let bytesPerToken = 2
    private static let probeCount: UInt64 = 8

    /// The salt in little-endian order, and then the bits.
    public let bytes: [UInt8]

    /// Wraps any bytes. Eight or fewer match nothing.
    public init(bytes: [UInt8]) { self.bytes = bytes }

    /// Creates a filter of distinct tokens. The salt must differ from that of other filters.
    public init(tokens: [UInt64], salt: UInt64) {
        let wanted = Self.saltBytes + Self.bytesPerToken * tokens.count
        let size = min(max(wanted, Self.minBytes), Self.maxBytes)
        var bytes = [UInt8](repeating: 0, count: size)
        bytes.withUnsafeMutableBytes { $0.storeBytes(of: salt.littleEndian, as: UInt64.self) }
        for token in tokens {
            for probe in 0..<Self.probeCount {
                let (index, mask) = Self.bit(probe, of: token ^ salt, sizeBytes: size)
                bytes[index] |= mask
            }
        }
        self.bytes = bytes
    }

    /// Returns `false` only if the text lacks one of the tokens.
    public func mayContain(all tokens: [UInt64]) -> Bool {
        self.bytes.count > Self.saltBytes && tokens.allSatisfy { self.mayContain($0) }
    }

    /// Returns `false` only if the text lacks all of the tokens.
    public func mayContain(anyOf tokens: [UInt64]) -> Bool {
        tokens.contains { self.mayContain($0) }
    }

    private func mayContain(_ token: UInt64) -> Bool {
        guard self.bytes.count > Self.saltBytes else { return false }
        let salt = self.bytes.withUnsafeBytes { $0.loadUnaligned(as: UInt64.self).littleEndian }
        for probe in 0..<Self.probeCount {
            let (index, mask) = Self.bit(probe, of: token ^ salt, sizeBytes: self.bytes.count)
            if self.bytes[index] & mask == 0 { return false }
        }
        return true
    }

    private static func bit(
        _ probe: UInt64, of salted: UInt64, sizeBytes: Int
    ) -> (index: Int, mask: UInt8) {
        let bitCount = UInt64(sizeBytes - Self.saltBytes) * 8
        let bit = Int(StableHash.mix(StableHash.mix(salted) &+ probe) % bitCount)
        return (Self.saltBytes + bit / 8, 1 << UInt8(bit % 8))
    }
}
