import Catalog
import Gateway
import ObjectAccess
import Primitives

/// The parts of an object that CompleteMultipartUpload makes, checked against the stored ones.
package struct ChosenParts: Equatable, Sendable {
    /// The least size of any part but the last (Amazon S3, "Multipart upload limits").
    package static let minPartBytes: UInt64 = 5 << 20

    /// In the object's order.
    package let parts: [ListedPart]
    package let etag: ObjectETag
    package let checksums: [ObjectChecksum]
    package var sizeBytes: UInt64 { self.parts.reduce(0) { $0 + $1.size } }

    /// Compares what the client says of each part with the stored part.
    ///
    /// - Parameter stored: the parts of the upload, by ascending number.
    package init(
        _ document: CompleteDocument, of stored: [ListedPart], checksum: UploadChecksum?
    ) throws(S3Refusal) {
        var parts: [ListedPart] = []
        var rest = stored[...]
        for named in document.parts {
            rest = rest.drop { $0.number < named.number }
            guard let part = rest.first, part.number == named.number,
                part.etag.text == named.etag
            else { throw Self.refusal(.invalidPart, named) }
            if let stated = named.checksum {
                guard part.checksums.contains(stated) else {
                    throw Self.refusal(.invalidPart, named)
                }
            }
            parts.append(part)
        }
        for part in parts.dropLast() where part.size < Self.minPartBytes {
            var refusal = S3Refusal(.entityTooSmall)
            refusal.details = [
                .init("ProposedSize", "\(part.size)"),
                .init("MinSizeAllowed", "\(Self.minPartBytes)"),
                .init("PartNumber", "\(part.number)"), .init("ETag", part.etag.text),
            ]
            throw refusal
        }
        let digests = parts.compactMap { Hex.decode($0.etag.text) }
        guard digests.count == parts.count,
            let tag = ObjectETag(ComposedChecksum.etag(of: digests))
        else { throw S3Refusal(.internalError, cause: "a part's entity tag is no digest") }
        self.parts = parts
        self.etag = tag
        let whole = checksum.flatMap { Self.compose($0, of: parts) }
        self.checksums = whole.map { [$0] } ?? []
    }

    package func completion(_ precondition: ObjectPrecondition) -> UploadCompletion {
        UploadCompletion(
            parts: self.parts.map(\.number), etag: self.etag,
            checksums: self.checksums, precondition: precondition)
    }

    private static func refusal(
        _ code: S3ErrorCode, _ part: CompleteDocument.Part
    ) -> S3Refusal {
        var refusal = S3Refusal(code)
        refusal.details = [
            .init("PartNumber", "\(part.number)"), .init("ETag", part.etag),
        ]
        return refusal
    }

    /// The checksum of the whole object; nil if a part has none. Clients that only have a presigned
    /// URL send none.
    private static func compose(
        _ wanted: UploadChecksum, of parts: [ListedPart]
    ) -> ObjectChecksum? {
        var known: [(value: [UInt8], sizeBytes: UInt64)] = []
        for part in parts {
            guard
                let checksum = part.checksums.first(where: { $0.algorithm == wanted.algorithm })
            else { return nil }
            known.append((checksum.value, part.size))
        }
        switch wanted.kind {
        case .composite:
            return ComposedChecksum.composite(of: known.map(\.value), wanted.algorithm)
        case .fullObject: return JoinedChecksum.whole(of: known, wanted.algorithm)
        }
    }
}
