import OrderedStorage
import Primitives
import Wire

/// Returns a bucket's row.
@Wire package struct BucketQuery: Query {
    package static let rules = QueryRules(tag: 3, mayAnswerFromMemory: true)

    @Label("_") package let name: BucketName

    package var slot: Slot? { self.name.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Bucket> {
        try view.bucket(self.name).map { .found($0) } ?? .noSuchBucket
    }

    package static func withoutSecrets(_ answer: Bucket) -> Bucket {
        answer.withoutKey
    }
}
