import OrderedStorage
import Primitives
import Wire

/// Returns one page of a bucket's objects.
@Wire package struct ObjectsQuery: Query {
    package static let rules = QueryRules(tag: 5, mayAnswerFromMemory: false)

    @Label("_") package let list: ListObjects

    package var slot: Slot? { self.list.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<ObjectPage> {
        guard try view.hasBucket(self.list.bucket) else { return .noSuchBucket }
        return .found(try view.objects(self.list))
    }
}
