import Catalog
import Cryptography
import Primitives

extension ObjectETag {
    /// The ETag of empty content.
    package static let empty = ObjectETag(digest: MD5.hash([UInt8]()))

    /// Creates an ETag that consists of a 16-byte digest in hexadecimal, followed by `suffix`.
    ///
    /// S3 clients expect the MD5 of the content for an object that was uploaded in one request.
    /// Where no MD5 is at hand, as for thumbnails and reused parts, another digest stands in.
    package init(digest: [UInt8], suffix: String = "") {
        guard let etag = ObjectETag(Hex.encode(digest) + suffix) else {
            brokenInvariant("a hexadecimal digest is a valid ETag")
        }
        self = etag
    }

    /// Returns the ETag that S3 gives an object which was uploaded in these parts.
    ///
    /// It is the MD5 of the parts' concatenated binary digests, a hyphen, and the number of parts,
    /// such as `9b2c…e1-3`. So it needs no second read of the content, but it differs for the same
    /// content in other parts. `ObjectResponse.isMultipart` relies on the hyphen.
    package static func combining(_ parts: [ListedPart]) -> ObjectETag {
        let digest = MD5.hash(parts.flatMap { Hex.decode($0.etag.text) ?? [] })
        return ObjectETag(digest: digest, suffix: "-\(parts.count)")
    }
}
