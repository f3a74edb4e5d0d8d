import OrderedStorage
import Primitives
import Wire

/// Returns one page of the group's buckets.
@Wire public struct BucketsQuery: Query {
    public static let rules = QueryRules(tag: 4, mayAnswerFromMemory: false)

    @Label("_") public let list: ListBuckets

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<BucketPage> {
        .found(BucketPage(try view.buckets(self.list), of: try view.ownedSlots()))
    }

    public static func withoutSecrets(_ answer: BucketPage) -> BucketPage {
        // Listings don't show rules and policies.
        answer.map {
            var bucket = $0.withoutKey
            (bucket.crossOrigin, bucket.settings.policy, bucket.settings.lifecycle) = ([], nil, nil)
            return bucket
        }
    }
}

public typealias BucketPage = GroupPage<Bucket, BucketName>
