import OrderedStorage
import Primitives
import Wire

/// Returns one page of the group's buckets.
@Wire package struct BucketsQuery: Query {
    package static let rules = QueryRules(tag: 4, mayAnswerFromMemory: false)

    @Label("_") package let list: ListBuckets

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<BucketPage> {
        .found(BucketPage(try view.buckets(self.list), of: try view.ownedSlots()))
    }

    package static func withoutSecrets(_ answer: BucketPage) -> BucketPage {
        // Listings don't show CORS rules.
        answer.map { $0.withoutKey.with(crossOrigin: []) }
    }
}

package typealias BucketPage = GroupPage<Bucket, BucketName>
