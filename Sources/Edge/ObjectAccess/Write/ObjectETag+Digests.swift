import Catalog
import Cryptography
import Primitives

extension ObjectETag {
    /// The ETag of empty content.
    package static let empty = ObjectETag(digest: MD5.hash([UInt8]()))

    /// Creates the ETag that spells a 16-byte digest in hexadecimal.
    package init(digest: [UInt8], suffix: String = "") {
        guard let etag = ObjectETag(Hex.encode(digest) + suffix) else {
            brokenInvariant("a hexadecimal digest is a valid ETag")
        }
        self = etag
    }

    /// Returns S3's ETag for these parts: the MD5 of their MD5s, and their count.
    package static func combining(_ parts: [ListedPart]) -> ObjectETag {
        let digest = MD5.hash(parts.flatMap { Hex.decode($0.etag.text) ?? [] })
        return ObjectETag(digest: digest, suffix: "-\(parts.count)")
    }
}
