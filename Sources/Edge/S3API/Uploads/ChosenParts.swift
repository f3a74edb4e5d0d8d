import Catalog
import Gateway
import ObjectAccess
import Primitives

/// The parts that CompleteMultipartUpload selects, validated against the stored parts.
package struct ChosenParts: Equatable, Sendable {
    /// The minimum size of every part but the last (Amazon S3, "Multipart upload limits").
    package static let minPartBytes: UInt64 = 5 << 20

    /// The parts in the object's order.
    package let parts: [ListedPart]
    package let etag: ObjectETag
    package let checksums: [ObjectChecksum]
    package var sizeBytes: UInt64 { self.parts.reduce(0) { $0 + $1.size } }

    /// Validates the client's list of parts.
    ///
    /// - Parameter stored: The upload's parts in ascending order.
    /// - Throws: `InvalidPart` if a part is missing or differs, or `EntityTooSmall`.
    package init(
        _ document: CompleteDocument, of stored: [ListedPart], checksum: UploadChecksum?
    ) throws {
        var parts: [ListedPart] = []
        var rest = stored[...]
        for named in document.parts {
            rest = rest.drop { $0.number < named.number }
            guard let part = rest.first, part.number == named.number,
                part.etag.text.hasSameBytes(as: named.etag),
                named.checksum.map(part.checksums.contains) ?? true
            else {
                throw S3Refusal(.invalidPart)
                    .with([
                        "PartNumber": "\(named.number)",
                        "ETag": named.etag.prefix(bytes: CatalogLimits.etagBytes.upperBound),
                    ])
            }
            parts.append(part)
        }
        for part in parts.dropLast() where part.size < Self.minPartBytes {
            throw S3Refusal(.entityTooSmall).with([
                "ProposedSize": "\(part.size)", "MinSizeAllowed": "\(Self.minPartBytes)",
                "PartNumber": "\(part.number)", "ETag": part.etag.text,
            ])
        }
        let digests = parts.compactMap { Hex.decode($0.etag.text) }
        guard digests.count == parts.count,
            let tag = ObjectETag(ComposedChecksum.etag(of: digests))
        else { throw S3Refusal(.internalError, cause: "a part's ETag is not an MD5 digest") }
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

    /// Returns the object's checksum, or `nil` if a part has none.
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
        case .fullObject: return CombinedChecksum.whole(of: known, wanted.algorithm)
        }
    }
}
