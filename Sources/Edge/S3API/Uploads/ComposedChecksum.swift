import Catalog
import Cryptography
import Primitives

/// Derives the ETag and checksum of a multipart object from those of its parts.
package enum ComposedChecksum {
    /// Returns the ETag: the MD5 of the parts' MD5 digests, followed by the number of parts.
    ///
    /// - Parameter digests: The parts' 16-byte digests, in order.
    package static func etag(of digests: [[UInt8]]) -> String {
        Hex.encode(MD5.hash(Array(digests.joined()))) + "-\(digests.count)"
    }

    /// Returns the checksum of the parts' checksums (`COMPOSITE`).
    package static func composite(
        of values: [[UInt8]], _ algorithm: ChecksumAlgorithm
    ) -> ObjectChecksum {
        ObjectChecksum(
            algorithm: algorithm, value: BodyChecksum.of(Array(values.joined()), algorithm),
            partCount: UInt16(values.count))
    }
}
