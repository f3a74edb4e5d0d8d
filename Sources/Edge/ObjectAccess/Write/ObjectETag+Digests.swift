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

    /// Creates the ETag of a body whose MD5 nobody wants.
    ///
    /// S3 clients take an ETag without a hyphen for an MD5, and would report the file as corrupt.
    /// After a hyphen they expect the number of parts, which is never 0 in a multipart upload.
    init(sha256: [UInt8]) { self.init(digest: Array(sha256.prefix(16)), suffix: Self.noParts) }

    private static let noParts = "-0"

    /// Whether it comes from the body's SHA-256.
    package var isFromSHA256: Bool { self.text.hasByteSuffix(Self.noParts) }

    /// Whether it is the content's MD5.
    package var isMD5: Bool { self.text.utf8.count == 32 && Hex.decode(self.text) != nil }

    /// Whether the client used a multipart upload. Edges also split long bodies into parts, but
    /// clients never see those.
    package var isMultipart: Bool { self.text.containsByte("-") && !self.isFromSHA256 }

    /// Returns the ETag that S3 gives an object which was uploaded in these parts.
    ///
    /// It is the MD5 of the parts' concatenated binary digests, a hyphen, and the number of parts,
    /// such as `9b2c…e1-3`. So it needs no second read of the content, but it differs for the same
    /// content in other parts.
    package static func combining(_ parts: [ListedPart]) -> ObjectETag {
        let digest = MD5.hash(parts.flatMap { Hex.decode($0.etag.text.prefix(bytes: 32)) ?? [] })
        return ObjectETag(digest: digest, suffix: "-\(parts.count)")
    }
}
