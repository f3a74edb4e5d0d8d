import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// An attribute that `x-amz-object-attributes` can request from GetObjectAttributes.
package enum ObjectAttributeName: String, CaseIterable, Sendable {
    case etag = "ETag"
    case checksum = "Checksum"
    case parts = "ObjectParts"
    case storageClass = "StorageClass"
    case size = "ObjectSize"

    /// Returns the requested attributes. Throws if there are none, or one is unknown.
    package static func read(_ headers: Headers) throws -> Set<ObjectAttributeName> {
        let text = String(repairing: headers.joined("x-amz-object-attributes") ?? [])
        var names: Set<ObjectAttributeName> = []
        for word in text.split(separator: ",") {
            guard let name = ObjectAttributeName(rawValue: String(word.filter { $0 != " " })) else {
                throw S3Refusal(.invalidArgument, "Invalid attribute name specified.")
            }
            names.insert(name)
        }
        guard !names.isEmpty else {
            throw S3Refusal(
                .invalidArgument,
                "The x-amz-object-attributes header specifying the attributes "
                    + "to be retrieved is either missing or empty")
        }
        return names
    }
}

/// One page of an object's parts.
@Memberwise package struct ObjectPartPage: Equatable, Sendable {
    /// The number of parts in the whole object.
    package let partCount: Int
    package let marker: PartNumber?
    package let limit: Int
    package let parts: [ListedPart]
}

/// The S3 operation `GetObjectAttributes`.
package enum AttributesOperation {
    static func get(_ object: ObjectName, _ request: S3Request) async throws {
        let names = try ObjectAttributeName.read(request.headers)
        let version = try request.query.version()
        // Open a reader, because the head alone doesn't list the parts.
        let reader = try await request.store(of: object.bucket).read(
            HashedObject(object.key, in: object.bucket), version: version, age: .current,
            on: request.exchange.loop, deadline: request.deadline)
        try request.granted.check(reader.head)
        let plan = try ReadPlan(.head, request.headers, reader.head)
        if case .preconditionFailed = plan { throw S3Refusal(.preconditionFailed) }
        if case .notModified = plan { return await request.respond(.notModified) }
        let parts =
            names.contains(.parts)
            ? try await self.parts(of: reader, request) : nil
        var headers = request.exchange.makeHeaders()
        headers.add("Last-Modified", date: reader.head.modified)
        headers.add(version: reader.head.version)
        await request.respond(self.document(names, of: reader.head, parts), headers)
    }

    /// Returns the requested page of parts, or `nil` unless the object is a multipart upload.
    private static func parts(
        of reader: ObjectReader, _ request: S3Request
    ) async throws -> ObjectPartPage? {
        guard reader.head.etag.isMultipart, let table = reader.parts else {
            return nil
        }
        let limit = try PageParameter.limit(
            request.headers.text("x-amz-max-parts"), of: "x-amz-max-parts")
        let marker = try PageParameter.partNumber(
            request.headers.text("x-amz-part-number-marker"), of: "x-amz-part-number-marker")
        var parts: [ListedPart] = []
        // Without a marker, start at the first part. After the highest part number there is none.
        if let first = marker.map(\.next) ?? .min, limit > 0 {
            parts = try await reader.listParts(
                from: first, limit: limit, deadline: request.deadline)
        }
        return ObjectPartPage(
            partCount: table.partCount, marker: marker, limit: limit, parts: parts)
    }

    package static func document(
        _ names: Set<ObjectAttributeName>, of head: ObjectHead, _ parts: ObjectPartPage?
    ) -> XMLWriter {
        XMLWriter(s3: "GetObjectAttributesResponse") { xml in
            // Unlike everywhere else, this ETag has no quotes.
            if names.contains(.etag) { xml.element("ETag", head.etag.text) }
            if names.contains(.checksum), !head.checksums.isEmpty {
                xml.element("Checksum") {
                    $0.checksums(head.checksums, withType: true, withPartCount: false)
                }
            }
            if names.contains(.parts), let parts { xml.parts(parts) }
            if names.contains(.storageClass) { xml.element("StorageClass", "STANDARD") }
            if names.contains(.size) { xml.element("ObjectSize", head.size) }
        }
    }
}

extension XMLWriter {
    fileprivate mutating func parts(_ page: ObjectPartPage) {
        self.element("ObjectParts") { xml in
            xml.element("PartsCount", page.partCount)
            xml.element("PartNumberMarker", page.marker?.rawValue ?? 0)
            let last = page.parts.last?.number ?? page.marker
            xml.element("NextPartNumberMarker", last?.rawValue ?? 0)
            xml.element("MaxParts", page.limit)
            // If a full page is the last one, the next page is empty.
            xml.element("IsTruncated", page.limit > 0 && page.parts.count == page.limit)
            for part in page.parts {
                xml.element("Part") { xml in
                    xml.element("PartNumber", part.number.rawValue)
                    xml.element("Size", part.size)
                    xml.checksums(part.checksums, withType: false)
                }
            }
        }
    }
}
