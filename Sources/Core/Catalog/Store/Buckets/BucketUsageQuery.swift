import OrderedStorage
import Primitives
import Wire

/// Returns a bucket's usage.
@Wire public struct BucketUsageQuery: Query {
    public static let rules = QueryRules(tag: 225, mayAnswerFromMemory: false)

    @Label("_") public let name: BucketName

    public var slot: Slot? { self.name.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<BucketUsage> {
        guard let bucket = try view.bucket(self.name) else { return .noSuchBucket }
        return .found(try view.usage(of: self.name, ownedBy: bucket.owner))
    }
}
