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

extension ListedKey<ListedObject> {
    /// The size of the encoding. Encoding each entry only to measure it would take a tenth of a
    /// listing's time.
    var sizeBytes: Int {
        // A tag and the number of its values. Each list and text then has its length.
        let (caseBytes, lengthBytes) = (2, 4)
        switch self {
        case .commonPrefix(let prefix): return caseBytes + lengthBytes + prefix.count
        case .entry(let object):
            // The number of fields, the version, the size and the time.
            let fixedBytes = caseBytes + 1 + 16 + 8 + 8 + 3 * lengthBytes
            let textBytes = object.key.utf8.count + object.etag.text.utf8.count
            return object.checksums.reduce(fixedBytes + textBytes) {
                $0 + 2 + lengthBytes + $1.value.count + ($1.partCount == 0 ? 0 : 2)
            }
        }
    }
}

extension Query where Answer == ObjectPage {
    public static func sizeBytes(of page: ObjectPage) -> Int {
        page.items.reduce(ObjectPage(next: page.next).encoded.count) { $0 + $1.sizeBytes }
    }
}
