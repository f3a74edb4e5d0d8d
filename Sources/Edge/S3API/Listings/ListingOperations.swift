import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

enum ListingOperations {
    static func listObjects(_ bucket: BucketName, _ request: S3Request) async throws {
        let listing = try ListingRequest(request.query)
        try await request.authorize(.listBucket, of: listing.selection, in: bucket)
        let list = ListObjects(
            bucket: bucket, prefix: listing.prefix, delimiter: listing.delimiter,
            start: listing.start, limit: max(1, listing.maxKeys))
        var page = try await request.store(of: list.bucket).list(list, deadline: request.deadline)
        // With `max-keys=0`, the query only checks that the bucket exists.
        if listing.maxKeys == 0 { page = ObjectPage() }
        await request.respond(listing.document(of: page, in: bucket, owner: try request.owner))
    }

    static func listVersions(_ bucket: BucketName, _ request: S3Request) async throws {
        let listing = try MemberListingRequest<VersionName>(versions: request.query)
        try await request.authorize(.listBucketVersions, of: listing.selection, in: bucket)
        var page = try await request.access.list(
            listing.list(in: bucket), deadline: request.deadline)
        if listing.limit == 0 { page = VersionPage() }
        await request.respond(listing.document(of: page, in: bucket, owner: try request.owner))
    }
}

extension ListingRequest {
    package func document(of page: ObjectPage, in bucket: BucketName, owner: OwnerID) -> XMLWriter {
        let encoded = self.encoded
        return XMLWriter(s3: "ListBucketResult") { xml in
            xml.element("Name", bucket.text)
            xml.element("Prefix", utf8: encoded(self.prefix))
            switch self.version {
            case .first(let marker):
                xml.element("Marker", utf8: encoded(marker))
                // Without a delimiter, clients use the last key as the marker.
                if let next = page.next, !self.delimiter.isEmpty {
                    xml.element("NextMarker", utf8: encoded(next.name))
                }
            case .second(let startAfter, let token):
                if let startAfter { xml.element("StartAfter", utf8: encoded(startAfter)) }
                if let token { xml.element("ContinuationToken", token) }
                if let next = page.next {
                    xml.element("NextContinuationToken", ContinuationToken.text(next))
                }
                xml.element("KeyCount", page.count)
            }
            xml.element("MaxKeys", self.maxKeys)
            if !self.delimiter.isEmpty {
                xml.element("Delimiter", utf8: encoded(self.delimiter))
            }
            if self.encodesNames { xml.element("EncodingType", "url") }
            xml.element("IsTruncated", page.hasMore)
            for case .entry(let object) in page.items {
                xml.element("Contents") { xml in
                    xml.element("Key", utf8: encoded(object.key.utf8))
                    xml.objectDetails(of: object, self.fetchesOwner ? owner : nil)
                }
            }
            for case .commonPrefix(let prefix) in page.items { xml.commonPrefix(encoded(prefix)) }
        }
    }

    /// Applies the requested `encoding-type` to a key or prefix.
    private func encoded(_ name: [UInt8]) -> [UInt8] {
        self.encodesNames ? PercentCoding.encode(name, keepingSlashes: true) : name
    }
}

extension ListStart {
    /// The marker's value.
    fileprivate var name: [UInt8] {
        switch self {
        case .beginning: []
        case .after(let key): key
        case .afterPrefix(let prefix): prefix
        }
    }
}

extension XMLWriter {
    private static let algorithmNames = ChecksumAlgorithm.allCases.map {
        (algorithm: $0, name: $0.name.uppercased())
    }

    mutating func commonPrefixes(_ prefixes: [[UInt8]]) {
        for prefix in prefixes { self.commonPrefix(prefix) }
    }

    fileprivate mutating func commonPrefix(_ prefix: [UInt8]) {
        self.element("CommonPrefixes") { $0.element("Prefix", utf8: prefix) }
    }

    mutating func objectDetails(of object: ListedObject, _ owner: OwnerID?) {
        self.element("LastModified") { $0.plain { ISOTime.append(object.modified, to: &$0) } }
        self.element("ETag") { xml in
            xml.literal("&quot;")
            xml.text(object.etag.text)
            xml.literal("&quot;")
        }
        for checksum in object.checksums {
            for (algorithm, name) in Self.algorithmNames where algorithm == checksum.algorithm {
                self.element("ChecksumAlgorithm", name)
            }
        }
        if let first = object.checksums.first {
            self.element("ChecksumType", first.partCount == 0 ? "FULL_OBJECT" : "COMPOSITE")
        }
        self.element("Size") { $0.plain { $0.append(digitsOf: object.size) } }
        if let owner { self.owner(owner) }
        self.element("StorageClass", "STANDARD")
    }
}
