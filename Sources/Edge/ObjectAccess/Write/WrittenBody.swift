import Catalog
import Primitives

/// Where a body belongs, and in which forms it may be stored.
package struct BodyPurpose: Sendable {
    package let key: ObjectKey
    package let bucket: OpenBucket
    /// Those of the object, for the upload that a long body needs.
    package let attributes: ObjectAttributes
    /// Whether the command may carry the bytes of a small body.
    package let allowsInline: Bool
    /// The chunks that the client stated; empty if it stated none.
    package let chunks: [StatedChunk]

    package init(
        key: ObjectKey, bucket: OpenBucket, attributes: ObjectAttributes = ObjectAttributes(),
        allowsInline: Bool = true, chunks: [StatedChunk] = []
    ) {
        self.key = key
        self.bucket = bucket
        self.attributes = attributes
        self.allowsInline = allowsInline
        self.chunks = chunks
    }
}

/// A body that enough stores hold. It becomes visible when a command names it.
package struct WrittenBody: Sendable {
    package enum Content: Sendable {
        /// For `BodyWriter.submit(naming:)`.
        case row(BodyRow)
        /// The body has more chunks than one row may name. For `BodyWriter.submit(_:naming:)`.
        case upload(ImplicitUpload)
    }

    package let content: Content
    package let sizeBytes: UInt64
    package let sha256: [UInt8]
    /// The MD5 in hexadecimal.
    package let etag: ObjectETag
    /// All that were verified.
    package let checksums: [ObjectChecksum]
    /// For the command that names the body. A body takes as long as its sender does, so the command
    /// has a time of its own.
    package let commitDeadline: Instant
}

/// As much of a body as one command can name.
package enum BodyRow: Sendable {
    /// The sealed bytes of a small body.
    case inline(ObjectContent)
    /// At most `CatalogLimits.chunksPerRow`.
    case chunks([StoredChunk])

    /// For a command that names several bodies. None of their chunks may be shared: nobody stores one again that was condemned.
    package func content(in bucket: OpenBucket) -> ObjectContent {
        switch self {
        case .inline(let content): content
        case .chunks(let chunks): ObjectContent(chunks, sealedFor: bucket.bucket.version)
        }
    }
}
