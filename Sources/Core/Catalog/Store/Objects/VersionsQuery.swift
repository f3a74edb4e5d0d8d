import OrderedStorage
import Primitives
import Wire

/// Returns one page of a bucket's object versions.
@Wire public struct VersionsQuery: Query {
    public static let rules = QueryRules(tag: 114, mayAnswerFromMemory: false)

    @Label("_") public let list: ListVersions

    public var slot: Slot? { self.list.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<VersionPage> {
        guard try view.hasBucket(self.list.bucket) else { return .noSuchBucket }
        return .found(try view.versions(self.list))
    }
}
