import Catalog
import Primitives

/// Combines the CRCs of parts into that of the whole, without rereading the data.
package enum CombinedChecksum {
    /// Returns the checksum of the concatenated parts, or `nil` if the algorithm is not a CRC.
    package static func whole(
        of parts: [(value: [UInt8], sizeBytes: UInt64)], _ algorithm: ChecksumAlgorithm
    ) -> ObjectChecksum? {
        guard let check = CRCArithmetic(algorithm) else { return nil }
        var joined: UInt64 = 0
        for (position, part) in parts.enumerated() {
            let value = part.value.reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            joined =
                position == 0 ? value : check.joining(joined, value, ofBytes: part.sizeBytes)
        }
        let bytes = (0..<check.sizeBytes).reversed().map {
            UInt8(truncatingIfNeeded: joined >> UInt64(8 * $0))
        }
        return ObjectChecksum(algorithm: algorithm, value: bytes)
    }
}

extension ObjectChecksum {
    /// Returns the CRC-32 of a multipart file, or `nil` if a part has none.
    package static func crc32(ofParts parts: [ListedPart]) -> ObjectChecksum? {
        var known: [(value: [UInt8], sizeBytes: UInt64)] = []
        for part in parts {
            guard let value = part.checksums.first(where: { $0.algorithm == .crc32 })?.value else {
                return nil
            }
            known.append((value, part.size))
        }
        return CombinedChecksum.whole(of: known, .crc32)
    }
}

/// CRC arithmetic on polynomials over GF(2), in reflected form: the highest bit is the constant
/// term.
///
/// The CRC of `a ‖ b` is the CRC of `a` times x^(bits in `b`), plus the CRC of `b`. The initial and
/// final inversions cancel out. zlib's `crc32_combine` does the same with matrices.
@Memberwise struct CRCArithmetic {
    private let width: UInt64
    /// The reflected generator polynomial, without its leading term.
    private let polynomial: UInt64

    static let crc32 = CRCArithmetic(width: 32, polynomial: 0xedb8_8320)

    init?(_ algorithm: ChecksumAlgorithm) {
        switch algorithm {
        case .crc32: self = .crc32
        case .crc32c: self.init(width: 32, polynomial: 0x82f6_3b78)
        case .crc64nvme: self.init(width: 64, polynomial: 0x9a6c_9329_ac4b_c9b5)
        case .sha1, .sha256: return nil
        }
    }

    func joining(_ first: UInt64, _ second: UInt64, ofBytes sizeBytes: UInt64) -> UInt64 {
        self.product(first, self.powerOfX(8, times: sizeBytes)) ^ second
    }

    var sizeBytes: Int { Int(self.width / 8) }
    private var one: UInt64 { 1 << (self.width - 1) }

    /// Returns x to the power of `exponent * times`, by repeated squaring.
    private func powerOfX(_ exponent: Int, times: UInt64) -> UInt64 {
        var base = self.one >> 1
        for _ in 1..<exponent { base = self.timesX(base) }
        var power = self.one
        var rest = times
        while rest > 0 {
            if rest & 1 == 1 { power = self.product(power, base) }
            base = self.product(base, base)
            rest >>= 1
        }
        return power
    }

    private func timesX(_ value: UInt64) -> UInt64 {
        value & 1 == 1 ? value >> 1 ^ self.polynomial : value >> 1
    }

    private func product(_ a: UInt64, _ b: UInt64) -> UInt64 {
        var sum: UInt64 = 0
        var shifted = b
        for place in 0..<self.width {
            if a & (self.one >> place) != 0 { sum ^= shifted }
            shifted = self.timesX(shifted)
        }
        return sum
    }
}
