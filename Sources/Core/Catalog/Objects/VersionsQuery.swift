import OrderedStorage
import Primitives
import Wire

/// Returns one page of a bucket's object versions.
@Wire package struct VersionsQuery: Query {
    package static let rules = QueryRules(tag: 114, mayAnswerFromMemory: false)

    @Label("_") package let list: ListVersions

    package var slot: Slot? { self.list.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<VersionPage> {
        guard try view.hasBucket(self.list.bucket) else { return .noSuchBucket }
        return .found(try view.versions(self.list))
    }
}
