import Primitives
import Wire

/// A request for one page of a bucket's open uploads (Amazon S3, ListMultipartUploads), in byte
/// order of their keys and then in the order they were opened.
package typealias ListUploads = ListRequest<MemberListStart<UploadID>>
package typealias UploadPage = ListPage<ListedUpload, MemberListStart<UploadID>>

/// An upload's entry in a listing.
@Wire package struct ListedUpload: WireMessage, Equatable {
    package let key: ObjectKey
    package let id: UploadID
    package let opened: Timestamp
    package let checksum: UploadChecksum?
}

/// One page of an upload's parts, ordered by number. Pages with the same revision form a consistent
/// snapshot.
@Wire package struct UploadPartPage: WireMessage, Equatable {
    package var revision: UInt64
    package var parts: Page<ListedPart, PartNumber> = Page()
}

/// A part's entry in a listing.
@Wire @Memberwise package struct ListedPart: WireMessage, Equatable {
    package let number: PartNumber
    package let size: UInt64
    package let etag: ObjectETag
    @Limit(32...32) package let sha256: [UInt8]?
    @Limit(CatalogLimits.checksumsPerObject) package let checksums: [ObjectChecksum]
    package let modified: Timestamp
    package var label: UInt64?

    package init(_ part: ManifestPart) {
        self.init(
            number: part.number, size: part.size, etag: part.etag, sha256: part.sha256,
            checksums: part.checksums, modified: part.modified, label: part.label)
    }
}
