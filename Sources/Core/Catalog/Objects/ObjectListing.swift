import Primitives
import Wire

/// A request for one page of a bucket's objects, in byte order of their keys.
package typealias ListObjects = ListRequest<ListStart>
package typealias ObjectPage = ListPage<ListedObject, ListStart>

/// The cursor of an object listing.
package enum ListStart: ListCursor {
    case beginning
    /// After this key, as requested by `start-after` or `marker`, or following a page that ended
    /// with it.
    case after([UInt8])
    /// After every key with this prefix, following a page that ended with a common prefix.
    case afterPrefix([UInt8])
}

/// An object's entry in a listing.
package struct ListedObject: Equatable, Sendable {
    package let key: ObjectKey
    package let version: VersionID
    package let size: UInt64
    package let modified: Timestamp
    package let etag: ObjectETag
    package let checksums: [ObjectChecksum]

    package init(
        key: ObjectKey, version: VersionID, size: UInt64, modified: Timestamp,
        etag: ObjectETag, checksums: [ObjectChecksum]
    ) {
        self.key = key
        self.version = version
        self.size = size
        self.modified = modified
        self.etag = etag
        self.checksums = checksums
    }
}

/// A request for one page of the group's buckets.
package struct ListBuckets: Equatable, Sendable {
    /// The owner whose buckets are listed by name, or `nil` to list all buckets by slot and name.
    package let owner: OwnerID?
    /// The page begins after this bucket.
    package let after: BucketName?
    /// At most `CatalogLimits.bucketPage`.
    package let limit: Int

    package init(
        owner: OwnerID?, after: BucketName? = nil, limit: Int = CatalogLimits.bucketPage
    ) {
        self.owner = owner
        self.after = after
        self.limit = limit
    }
}

extension ListStart {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .beginning: writer.write(UInt8(0))
        case .after(let key): writer.write(tag: 1) { $0.writeBytes(key) }
        case .afterPrefix(let prefix): writer.write(tag: 2) { $0.writeBytes(prefix) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 0: self = .beginning
        case 1: self = .after(try reader.readKeyBytes(field: "start of page"))
        case 2: self = .afterPrefix(try reader.readKeyBytes(field: "start of page"))
        default: throw .invalid(field: "start of page", offset: at)
        }
    }
}

extension ListedObject: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.key)
        writer.write(self.version.rawValue)
        writer.write(self.size)
        writer.write(self.modified)
        writer.write(self.etag)
        writer.writeMessages(self.checksums)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            key: try ObjectKey(from: &reader), version: VersionID(rawValue: try reader.read()),
            size: try reader.read(), modified: try reader.readTimestamp(),
            etag: try ObjectETag(from: &reader),
            checksums: try reader.readMessages(
                field: "checksums", limit: CatalogLimits.checksumsPerObject))
    }
}

extension ListBuckets: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptionalMessage(self.owner)
        writer.writeOptionalMessage(self.after)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            owner: try reader.readOptionalMessage(), after: try reader.readOptionalMessage(),
            limit: try reader.readPageLimit(CatalogLimits.bucketPage))
    }
}
