import Primitives
import Wire

/// A request for one page of a bucket's open uploads (Amazon S3, ListMultipartUploads), in byte
/// order of their keys and then in the order they were opened.
public typealias ListUploads = ListRequest<MemberListStart<UploadID>>
public typealias UploadPage = ListPage<ListedUpload, MemberListStart<UploadID>>

/// An upload's entry in a listing.
@Wire public struct ListedUpload: WireMessage, Equatable {
    public let key: ObjectKey
    public let id: UploadID
    public let opened: Timestamp
    public let checksum: UploadChecksum?
}

/// One page of an upload's parts, ordered by number. Pages with the same revision form a consistent
/// snapshot.
@Wire public struct UploadPartPage: WireMessage, Equatable {
    public var revision: UInt64
    public var parts: Page<ListedPart, PartNumber> = Page()
}

/// A part's entry in a listing.
@Wire @Memberwise public struct ListedPart: WireMessage, Equatable {
    public let number: PartNumber
    public let size: UInt64
    public let etag: ObjectETag
    @Limit(32...32) public let sha256: [UInt8]?
    @Limit(CatalogLimits.checksumsPerObject) public let checksums: [ObjectChecksum]
    public let modified: Timestamp
    public var label: UInt64?

    public init(_ part: ManifestPart) {
        self.init(
            number: part.number, size: part.size, etag: part.etag, sha256: part.sha256,
            checksums: part.checksums, modified: part.modified, label: part.label)
    }
}
