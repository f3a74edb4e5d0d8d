import Primitives
import Wire

/// A request for one page of a bucket's objects, in byte order of their keys.
public typealias ListObjects = ListRequest<ListStart>
public typealias ObjectPage = ListPage<ListedObject, ListStart>

/// The cursor of an object listing.
@Wire public enum ListStart: ListCursor {
    @Tag(0) case beginning
    /// After this key, as requested by `start-after` or `marker`, or following a page that ended
    /// with it.
    @Tag(1) @Limit(CatalogLimits.objectKeyBytes.upperBound) case after([UInt8])
    /// After every key with this prefix, following a page that ended with a common prefix.
    @Tag(2) @Limit(CatalogLimits.objectKeyBytes.upperBound) case afterPrefix([UInt8])
}

/// An object's entry in a listing.
@Wire public struct ListedObject: WireMessage, Equatable {
    public let key: ObjectKey
    public let version: VersionID
    public let size: UInt64
    public let modified: Timestamp
    public let etag: ObjectETag
    @Limit(CatalogLimits.checksumsPerObject) public let checksums: [ObjectChecksum]
}
