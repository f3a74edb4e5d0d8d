import OrderedStorage
import Primitives
import Wire

/// Returns one page of the group's buckets.
package struct BucketsQuery: Query {
    package static let rules = QueryRules(
        tag: 4, answerTag: 7, mayAnswerFromMemory: false)

    package let list: ListBuckets

    package init(_ list: ListBuckets) {
        self.list = list
    }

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

extension BucketsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.list)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ListBuckets(from: &reader))
    }
}

package typealias BucketPage = GroupPage<Bucket, BucketName>
