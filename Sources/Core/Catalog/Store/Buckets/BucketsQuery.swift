import OrderedStorage
import Primitives
import Wire

/// Returns one page of the group's buckets. Only the previous release sets `owner` or `grantee`,
/// while the global index is incomplete.
@Wire public struct BucketsQuery: Query {
    public static let rules = QueryRules(tag: 4, mayAnswerFromMemory: false)

    /// The owner whose buckets are listed by name, or `nil` to list all buckets by slot and name.
    public let owner: OwnerID?
    /// The page begins after this bucket.
    public private(set) var after: BucketName?
    @Limit(CatalogLimits.bucketPage) public private(set) var limit: Int = CatalogLimits.bucketPage
    /// Selects the buckets that have this name among their `BucketPolicy.grantees`.
    public private(set) var grantee: OwnerID?

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<BucketPage> {
        var page = try view.buckets(self)
        if let grantee { page.items = page.items.filter { $0.grantees.contains(grantee) } }
        return .found(BucketPage(page, of: try view.ownedSlots()))
    }

    public static func withoutSecrets(_ answer: BucketPage) -> BucketPage {
        answer.map(\.withoutKey.withoutRules)
    }
}

extension Bucket {
    /// The bucket without its rules and policy, which are large, and which listings don't show.
    var withoutRules: Bucket {
        var bucket = self
        bucket.crossOrigin = []
        bucket.settings.policy = nil
        bucket.settings.lifecycle = nil
        return bucket
    }
}

public typealias BucketPage = GroupPage<Bucket, BucketName>
