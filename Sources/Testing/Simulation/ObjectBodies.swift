import Catalog
import Cryptography
import Primitives
import SimulatedRuntime

/// Generates object bodies from unique numbers, so that any read identifies the write that it saw.
final class ObjectBodies {
    private var sizes: [UInt64: Int] = [:]
    /// The bodies' numbers by their MD5 in hexadecimal, which is the ETag of a single put.
    private var values: [String: UInt64] = [:]

    /// Returns a new number and its body, which has at least 8 bytes.
    func make(sizeBytes: Int) -> (value: UInt64, body: [UInt8]) {
        let value = UInt64(self.sizes.count + 1)
        let body = Self.body(of: value, sizeBytes: max(8, sizeBytes))
        self.sizes[value] = body.count
        self.values[Hex.encode(MD5.hash(body))] = value
        return (value, body)
    }

    /// Returns the ETag that identifies a multipart upload's body, which has no MD5.
    static func uploadETag(of value: UInt64) -> ObjectETag {
        guard let etag = ObjectETag("upload-\(value)") else {
            brokenInvariant("the ETag is valid")
        }
        return etag
    }

    /// Returns the number of the body that `head` identifies, or `nil` if there is none or `part`
    /// differs from its bytes in `range`.
    func value(
        ofBodyWith head: ObjectHead, having part: [UInt8], in range: Range<Int>
    ) -> UInt64? {
        let value = self.values[head.etag.text] ?? UInt64(head.etag.text.dropFirst("upload-".count))
        guard let value, let sizeBytes = self.sizes[value] else { return nil }
        let wanted = Self.body(of: value, sizeBytes: sizeBytes)
        return part == Array(wanted[range.clamped(to: 0..<sizeBytes)]) ? value : nil
    }

    /// Returns the number of a body, or `nil` if these bytes were never stored.
    func value(of body: [UInt8]) -> UInt64? {
        guard body.count >= 8 else { return nil }
        let value = body[..<8].reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        let size = self.sizes[value]
        guard let size, body == Self.body(of: value, sizeBytes: size) else { return nil }
        return value
    }

    private static func body(of value: UInt64, sizeBytes: Int) -> [UInt8] {
        var generator = SeededGenerator(seed: value)
        return [UInt8](unsafeUninitializedCapacity: sizeBytes) { buffer, count in
            var offset = 0
            var word = value.littleEndian
            while offset < sizeBytes {
                withUnsafeBytes(of: word) { bytes in
                    let part = bytes.prefix(sizeBytes - offset)
                    for (place, byte) in part.enumerated() { buffer[offset + place] = byte }
                }
                offset += 8
                word = generator.next()
            }
            count = sizeBytes
        }
    }
}
