import Primitives
import Wire

/// The metadata that a client stores with an object and gets back unchanged.
package struct ObjectAttributes: Equatable, Sendable {
    package var contentType: String?
    /// Headers returned with the object, such as `Cache-Control` and `Content-Disposition`.
    package var headers: [ObjectHeader]
    /// The `x-amz-meta-…` headers, with lowercase names and without that prefix.
    package var metadata: [ObjectHeader]

    package init(
        contentType: String? = nil, headers: [ObjectHeader] = [], metadata: [ObjectHeader] = []
    ) {
        self.contentType = contentType
        self.headers = headers
        self.metadata = metadata
    }

    /// Whether a drive accepts `contentType`.
    package var fitsDrive: Bool {
        self.contentType?.utf8.count ?? 0 <= CatalogLimits.mediaTypeBytes
    }
}

/// An HTTP header that is stored with an object.
package struct ObjectHeader: Equatable, Sendable {
    package let name: String
    package let value: String
    package init(name: String, value: String) {
        self.name = name
        self.value = value
    }
}

/// A checksum that the client supplied or requested, verified before it was stored.
package struct ObjectChecksum: Equatable, Sendable {
    package let algorithm: ChecksumAlgorithm
    package let value: [UInt8]
    /// The number of parts in a composite checksum, or 0 for a full-object checksum.
    package let partCount: UInt16

    package init(algorithm: ChecksumAlgorithm, value: [UInt8], partCount: UInt16 = 0) {
        self.algorithm = algorithm
        self.value = value
        self.partCount = partCount
    }
}

/// The algorithms of `x-amz-checksum-…`. Raw values never change.
package enum ChecksumAlgorithm: UInt8, Sendable, CaseIterable {
    case crc32 = 1
    case crc32c = 2
    case crc64nvme = 3
    case sha1 = 4
    case sha256 = 5
}

extension ObjectAttributes: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptional(self.contentType) { $0.writeString($1) }
        writer.writeMessages(self.headers)
        writer.writeMessages(self.metadata)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let contentType = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readString(
                field: "content type", limit: CatalogLimits.contentTypeBytes)
        }
        let headers = try Self.readHeaders(
            "stored headers", limitBytes: CatalogLimits.storedHeadersBytes, from: &reader)
        let metadata = try Self.readHeaders(
            "user metadata", limitBytes: CatalogLimits.userMetadataBytes, from: &reader)
        self.init(contentType: contentType, headers: headers, metadata: metadata)
    }

    private static func readHeaders(
        _ name: String, limitBytes: Int, from reader: inout ByteReader
    ) throws(FormatError) -> [ObjectHeader] {
        let headers = try reader.readMessages(
            ObjectHeader.self, field: name, limit: CatalogLimits.headersPerObject)
        let size = ObjectHeader.sizeBytes(of: headers)
        guard size <= limitBytes else {
            throw .tooLarge(field: name, size: size, limit: limitBytes)
        }
        return headers
    }
}

extension ObjectHeader: WireMessage {
    /// Returns the total size of names and values, to which the limits apply.
    package static func sizeBytes(of headers: [ObjectHeader]) -> Int {
        headers.reduce(0) { $0 + $1.name.utf8.count + $1.value.utf8.count }
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeString(self.name)
        writer.writeString(self.value)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let limit = CatalogLimits.storedHeadersBytes
        self.init(
            name: try reader.readString(field: "header name", limit: limit),
            value: try reader.readString(field: "header value", limit: limit))
    }
}

extension ObjectChecksum: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.algorithm.rawValue)
        writer.write(self.partCount)
        writer.writeBytes(self.value)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let algorithm = ChecksumAlgorithm(rawValue: try reader.read(UInt8.self)) else {
            throw .invalid(field: "checksum algorithm", offset: at)
        }
        let partCount = try reader.read(UInt16.self)
        let value = try reader.readBytes(field: "checksum", limit: CatalogLimits.checksumBytes)
        self.init(algorithm: algorithm, value: Array(value), partCount: partCount)
    }
}
