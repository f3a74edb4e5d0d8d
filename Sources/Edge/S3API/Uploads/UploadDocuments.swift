import Catalog
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// The response bodies of ListMultipartUploads and ListParts.
enum UploadDocuments {
    static func listing(
        of page: UploadPage, in bucket: BucketName, _ request: MemberListingRequest<UploadID>,
        owner: OwnerID
    ) -> XMLWriter {
        let encoded = request.encoded
        return XMLWriter(s3: "ListMultipartUploadsResult") { xml in
            xml.element("Bucket", bucket.text)
            xml.element("KeyMarker", utf8: encoded(request.keyMarker))
            xml.element("UploadIdMarker", request.memberMarker?.text ?? "")
            if let next = page.next {
                xml.element("NextKeyMarker", utf8: encoded(next.key))
                xml.element("NextUploadIdMarker", next.member?.text ?? "")
            }
            xml.element("Prefix", utf8: encoded(request.prefix))
            if !request.delimiter.isEmpty {
                xml.element("Delimiter", utf8: encoded(request.delimiter))
            }
            if request.encodesNames { xml.element("EncodingType", "url") }
            xml.element("MaxUploads", request.limit)
            xml.element("IsTruncated", page.next != nil)
            for upload in page.entries {
                xml.element("Upload") { xml in
                    xml.element("Key", utf8: encoded(upload.key.utf8))
                    xml.element("UploadId", upload.id.text)
                    xml.owner(owner, as: "Initiator")
                    xml.owner(owner)
                    xml.element("StorageClass", "STANDARD")
                    xml.element("Initiated", ISOTime.text(upload.opened))
                    if let checksum = upload.checksum { xml.checksumKind(checksum) }
                }
            }
            xml.commonPrefixes(page.commonPrefixes.map(encoded))
        }
    }

    static func listing(
        of page: UploadPartPage, of upload: UploadName, _ key: ObjectKey,
        checksum: UploadChecksum?, after marker: PartNumber?, limit: Int, owner: OwnerID
    ) -> XMLWriter {
        XMLWriter(s3: "ListPartsResult") { xml in
            xml.element("Bucket", upload.bucket.text)
            xml.element("Key", utf8: key.utf8)
            xml.element("UploadId", upload.id.text)
            xml.owner(owner, as: "Initiator")
            xml.owner(owner)
            xml.element("StorageClass", "STANDARD")
            if let checksum { xml.checksumKind(checksum) }
            xml.element("PartNumberMarker", marker?.rawValue ?? 0)
            if let last = page.parts.next {
                xml.element("NextPartNumberMarker", last.rawValue)
            }
            xml.element("MaxParts", limit)
            xml.element("IsTruncated", page.parts.hasMore)
            for part in page.parts {
                xml.element("Part") { xml in
                    xml.element("PartNumber", part.number.rawValue)
                    xml.element("LastModified", ISOTime.text(part.modified))
                    xml.element("ETag", "\"\(part.etag)\"")
                    xml.element("Size", part.size)
                    xml.checksums(part.checksums, withType: false)
                }
            }
        }
    }
}

extension MemberListStart {
    /// The key marker of the next page.
    var key: [UInt8] {
        switch self {
        case .beginning: []
        case .afterKey(let key), .after(let key, _), .afterPrefix(let key): key
        }
    }

    var member: Member? {
        switch self {
        case .beginning, .afterKey, .afterPrefix: nil
        case .after(_, let member): member
        }
    }
}

extension XMLWriter {
    fileprivate mutating func checksumKind(_ checksum: UploadChecksum) {
        self.element("ChecksumAlgorithm", checksum.algorithm.name.uppercased())
        self.element("ChecksumType", checksum.kind.text)
    }

    /// Writes checksums as elements such as `ChecksumCRC32`.
    mutating func checksums(
        _ checksums: [ObjectChecksum], withType: Bool, withPartCount: Bool = true
    ) {
        for checksum in checksums {
            let parts = checksum.partCount == 0 || !withPartCount ? "" : "-\(checksum.partCount)"
            self.element(
                named: "Checksum\(checksum.algorithm.name.uppercased())",
                Base64.encode(checksum.value) + parts)
        }
        guard withType, let first = checksums.first else { return }
        self.element("ChecksumType", first.partCount == 0 ? "FULL_OBJECT" : "COMPOSITE")
    }
}

extension UploadChecksum.Kind {
    var text: String {
        switch self {
        case .composite: "COMPOSITE"
        case .fullObject: "FULL_OBJECT"
        }
    }

    /// Parses `x-amz-checksum-type`.
    init(header: String) throws {
        switch header.uppercased() {
        case "COMPOSITE": self = .composite
        case "FULL_OBJECT": self = .fullObject
        default: throw S3Refusal(.invalidRequest, "Value for x-amz-checksum-type header is invalid")
        }
    }
}

extension UploadChecksum {
    /// Parses the checksum headers of CreateMultipartUpload: the algorithm, and how the parts'
    /// checksums are combined (Amazon S3, "Checking object integrity").
    static func read(_ headers: Headers) throws -> UploadChecksum? {
        let kindText = headers.text("x-amz-checksum-type")
        guard let name = headers.text("x-amz-checksum-algorithm")?.lowercased() else {
            guard kindText == nil else {
                throw S3Refusal(
                    .invalidRequest, "x-amz-checksum-type needs x-amz-checksum-algorithm")
            }
            return nil
        }
        guard let algorithm = ChecksumAlgorithm.allCases.first(where: { $0.name == name }) else {
            throw S3Refusal(.invalidRequest, "Checksum algorithm provided is unsupported")
        }
        let defaultKind: Kind = algorithm == .crc64nvme ? .fullObject : .composite
        let kind = try kindText.map { try Kind(header: $0) } ?? defaultKind
        // The CRC of a whole object can be computed from those of its parts, but a SHA can't. S3
        // offers CRC-64 only for the whole object.
        let isPossible =
            switch algorithm {
            case .crc32, .crc32c: true
            case .crc64nvme: kind == .fullObject
            case .sha1, .sha256: kind == .composite
            }
        guard isPossible else {
            throw S3Refusal(
                .invalidRequest,
                "The \(kind.text) checksum type cannot be used with \(name)")
        }
        return UploadChecksum(algorithm: algorithm, kind: kind)
    }
}

extension UploadID {
    /// The `UploadId` that clients see.
    var text: String { self.description }

    init?(text: String) {
        guard (1...32).contains(text.utf8.count), text.utf8.first != UInt8(ascii: "+"),
            let value = UInt128(text, radix: 16)
        else { return nil }
        self.init(rawValue: value)
    }
}
