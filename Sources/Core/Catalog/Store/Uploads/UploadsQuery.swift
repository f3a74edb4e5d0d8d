import OrderedStorage
import Primitives
import Wire

/// Returns one page of a bucket's open uploads.
@Wire public struct UploadsQuery: Query {
    public static let rules = QueryRules(tag: 18, mayAnswerFromMemory: false)

    @Label("_") public let list: ListUploads

    public var slot: Slot? { self.list.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<UploadPage> {
        guard try view.hasBucket(self.list.bucket) else { return .noSuchBucket }
        return .found(try view.uploads(self.list))
    }
}
