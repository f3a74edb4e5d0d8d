import OrderedStorage
import Primitives
import Wire

/// Returns one page of a bucket's objects.
@Wire public struct ObjectsQuery: Query {
    public static let rules = QueryRules(tag: 5, mayAnswerFromMemory: false)

    @Label("_") public let list: ListObjects

    public var slot: Slot? { self.list.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<ObjectPage> {
        guard try view.hasBucket(self.list.bucket) else { return .noSuchBucket }
        return .found(try view.objects(self.list))
    }
}
