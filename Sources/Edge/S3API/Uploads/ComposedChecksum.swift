import Catalog
import Cryptography
import Primitives

/// The entity tag and checksum of an object in parts, made from those of the parts without reading
/// the bytes again.
package enum ComposedChecksum {
    /// The entity tag: the MD5 of the parts' MD5 digests, and how many parts there are.
    ///
    /// - Parameter digests: 16 bytes each, in the parts' order.
    package static func etag(of digests: [[UInt8]]) -> String {
        Hex.encode(MD5.hash(Array(digests.joined()))) + "-\(digests.count)"
    }

    /// The checksum of the parts' checksums (`COMPOSITE`).
    package static func composite(
        of values: [[UInt8]], _ algorithm: ChecksumAlgorithm
    ) -> ObjectChecksum {
        ObjectChecksum(
            algorithm: algorithm, value: BodyChecksum.of(Array(values.joined()), algorithm),
            partCount: UInt16(values.count))
    }
}
