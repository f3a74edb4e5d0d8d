import Catalog
import Primitives

/// The object that a body is written for, and the forms in which it may be stored.
@Memberwise package struct BodyDestination: Sendable {
    package let key: ObjectKey
    package let bucket: OpenBucket
    /// The object's attributes, which an implicit upload needs.
    package private(set) var attributes: ObjectAttributes = ObjectAttributes()
    /// Whether a small body may be stored inline.
    package private(set) var allowsInline: Bool = true
    /// The size beyond which the body is cut off with `.quotaExceeded`.
    package private(set) var quotaBytes: UInt64 = .max
    package var position: BodyPosition = .aligned
    /// See `PutPart.creditBytes`.
    package var creditBytes: UInt64 = 0
}

/// A body that is durable on enough stores. It becomes visible once a command references it.
package struct WrittenBody: Sendable {
    package enum Content: Sendable {
        /// A body that fits in one row. Commit it with `BodyWriter.submit(referencing:)`.
        case row(BodyRow)
        /// A body with more chunks than fit in one row. Commit it with
        /// `BodyWriter.submit(_:referencing:)`.
        case upload(ImplicitUpload)
    }

    package internal(set) var content: Content
    package let sizeBytes: UInt64
    /// `nil` unless it was declared or wanted, or the body is a single block of a drive.
    package let sha256: [UInt8]?
    /// The MD5 in hexadecimal.
    package let etag: ObjectETag
    /// The checksums that were verified.
    package let checksums: [ObjectChecksum]
    /// See `FileDetails.contentHash`. It is `nil` unless the bucket has block digests.
    package let contentHash: [UInt8]?
    /// The deadline for the commit. The body arrives at the client's speed, so the commit gets its
    /// own time budget.
    package let commitDeadline: Instant
}

/// The amount of content that one command can reference.
package enum BodyRow: Sendable {
    /// The sealed bytes of a small body.
    case inline(ObjectContent)
    /// At most `CatalogLimits.chunksPerRow` chunks.
    case chunks([StoredChunk])

    /// Returns the content for a command that references several bodies. The row must come from
    /// `BodyWriter.secured` or `BodyWriter.write(all:)`, or its copies may be gone.
    package func content(in bucket: OpenBucket) -> ObjectContent {
        switch self {
        case .inline(let content): content
        case .chunks(let chunks): ObjectContent(chunks, sealedFor: bucket.bucket.version)
        }
    }
}
