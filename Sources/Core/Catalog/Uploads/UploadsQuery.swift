import OrderedStorage
import Primitives
import Wire

/// Returns one page of a bucket's open uploads.
@Wire package struct UploadsQuery: Query {
    package static let rules = QueryRules(tag: 18, mayAnswerFromMemory: false)

    @Label("_") package let list: ListUploads

    package var slot: Slot? { self.list.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<UploadPage> {
        guard try view.hasBucket(self.list.bucket) else { return .noSuchBucket }
        return .found(try view.uploads(self.list))
    }
}
