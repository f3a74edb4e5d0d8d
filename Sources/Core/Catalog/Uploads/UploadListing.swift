import Primitives
import Wire

/// A request for one page of a bucket's open uploads (Amazon S3, ListMultipartUploads), in byte
/// order of their keys and then in the order they were opened.
package typealias ListUploads = ListRequest<MemberListStart<UploadID>>
package typealias UploadPage = ListPage<ListedUpload, MemberListStart<UploadID>>

/// An upload's entry in a listing.
package struct ListedUpload: Equatable, Sendable {
    package let key: ObjectKey
    package let id: UploadID
    package let opened: Timestamp
    package let checksum: UploadChecksum?

    package init(key: ObjectKey, id: UploadID, opened: Timestamp, checksum: UploadChecksum?) {
        self.key = key
        self.id = id
        self.opened = opened
        self.checksum = checksum
    }
}

/// One page of an upload's parts, ordered by number. Pages with the same revision form a consistent
/// snapshot.
package struct UploadPartPage: Equatable, Sendable {
    package var revision: UInt64
    package var parts: Page<ListedPart, PartNumber>

    package init(revision: UInt64, parts: Page<ListedPart, PartNumber> = Page()) {
        self.revision = revision
        self.parts = parts
    }
}

/// A part's entry in a listing.
package struct ListedPart: Equatable, Sendable {
    package let number: PartNumber
    package let size: UInt64
    package let etag: ObjectETag
    package let sha256: [UInt8]?
    package let checksums: [ObjectChecksum]
    package let modified: Timestamp

    package init(
        number: PartNumber, size: UInt64, etag: ObjectETag, sha256: [UInt8]?,
        checksums: [ObjectChecksum], modified: Timestamp
    ) {
        self.number = number
        self.size = size
        self.etag = etag
        self.sha256 = sha256
        self.checksums = checksums
        self.modified = modified
    }

    package init(_ part: ManifestPart) {
        self.init(
            number: part.number, size: part.size, etag: part.etag, sha256: part.sha256,
            checksums: part.checksums, modified: part.modified)
    }
}

extension ListedUpload: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.key)
        writer.write(self.id.rawValue)
        writer.write(self.opened)
        writer.writeOptionalMessage(self.checksum)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            key: try ObjectKey(from: &reader), id: UploadID(rawValue: try reader.read()),
            opened: try reader.readTimestamp(), checksum: try reader.readOptionalMessage())
    }
}

extension UploadPartPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.revision)
        writer.write(self.parts)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(revision: try reader.read(), parts: try Page(from: &reader))
    }
}

extension ListedPart: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.number)
        writer.write(self.size)
        writer.write(self.etag)
        writer.writeOptional(self.sha256) { $0.writeBytes($1) }
        writer.writeMessages(self.checksums)
        writer.write(self.modified)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            number: try PartNumber(from: &reader), size: try reader.read(),
            etag: try ObjectETag(from: &reader), sha256: try reader.readSHA256(),
            checksums: try reader.readMessages(
                field: "checksums", limit: CatalogLimits.checksumsPerObject),
            modified: try reader.readTimestamp())
    }
}
