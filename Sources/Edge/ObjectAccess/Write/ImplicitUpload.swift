import Catalog
import IORuntime
import Primitives
import Telemetry

/// The upload that an edge opens for a body with more chunks than one row may name. Each full row
/// becomes a part, so that no command grows with the body.
package struct ImplicitUpload: Sendable {
    package let name: UploadName
    package let key: ObjectKey
    package private(set) var revision: UInt64 = 0
    package private(set) var parts = PartTable()
    private var next: PartNumber? = .least

    /// The entity tag of every part. No client sees it.
    private static var tag: ObjectETag {
        get throws(AccessError) {
            guard let tag = ObjectETag("implicit") else { throw .broken("a word is no entity tag") }
            return tag
        }
    }

    init(name: UploadName, key: ObjectKey) {
        self.name = name
        self.key = key
    }

    /// Commits a row of chunks as the next part.
    mutating func write(
        _ row: [StoredChunk], of bucket: OpenBucket, through writer: BodyWriter,
        on loop: any EventLoop
    ) async throws(AccessError) {
        let size = row.reduce(0) { $0 + UInt64($1.reference.plainLength) }
        guard let number = self.next, self.parts.append(number, sizeBytes: size) else {
            throw .bodyTooLarge(limitBytes: self.parts.sizeBytes)
        }
        self.next = number.next
        let (name, tag) = (self.name, try Self.tag)
        let outcome = try await writer.submit(
            naming: .chunks(row), in: bucket, on: loop, deadline: writer.callDeadline
        ) { content in
            PutPart(
                upload: name, number: number, size: size, etag: tag, source: .content(content))
        }
        switch outcome {
        case .partStored(let revision, _): self.revision = revision
        case .noSuchBucket: throw .noSuchBucket(self.name.bucket)
        case .quotaExceeded: throw .quotaExceeded
        case .chunkCondemned: throw writer.commitCondemned()
        case .noSuchUpload, .bucketReplaced:
            throw .unavailable("the upload of a long body was ended meanwhile")
        case .uploadChanged, .malformed: throw .broken("a row of chunks is no part of an upload")
        }
        writer.counters.rowsWritten.add()
    }
}
