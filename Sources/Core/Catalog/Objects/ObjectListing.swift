import Primitives
import Wire

/// A request for one page of a bucket's objects, in byte order of their keys.
package typealias ListObjects = ListRequest<ListStart>
package typealias ObjectPage = ListPage<ListedObject, ListStart>

/// The cursor of an object listing.
@Wire package enum ListStart: ListCursor {
    @Tag(0) case beginning
    /// After this key, as requested by `start-after` or `marker`, or following a page that ended
    /// with it.
    @Tag(1) @Limit(CatalogLimits.objectKeyBytes.upperBound) case after([UInt8])
    /// After every key with this prefix, following a page that ended with a common prefix.
    @Tag(2) @Limit(CatalogLimits.objectKeyBytes.upperBound) case afterPrefix([UInt8])
}

/// An object's entry in a listing.
@Wire package struct ListedObject: WireMessage, Equatable {
    package let key: ObjectKey
    package let version: VersionID
    package let size: UInt64
    package let modified: Timestamp
    package let etag: ObjectETag
    @Limit(CatalogLimits.checksumsPerObject) package let checksums: [ObjectChecksum]
}

/// A request for one page of the group's buckets.
@Wire package struct ListBuckets: WireMessage, Equatable {
    /// The owner whose buckets are listed by name, or `nil` to list all buckets by slot and name.
    package let owner: OwnerID?
    /// The page begins after this bucket.
    package private(set) var after: BucketName?
    @Limit(CatalogLimits.bucketPage) package private(set) var limit: Int = CatalogLimits.bucketPage
}
