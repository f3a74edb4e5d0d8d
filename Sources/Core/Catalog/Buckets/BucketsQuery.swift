package import OrderedStorage
package import Primitives
internal import Wire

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
        // Listings don't show CORS rules, and those of a thousand buckets wouldn't fit in a page.
        BucketPage(
            answer.buckets.map { $0.withoutKey.with(crossOrigin: []) }, of: answer.slots)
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

/// One page of a group's buckets.
package struct BucketPage: Equatable, Sendable {
    package let buckets: [Bucket]
    /// The slots that the group owned when it answered. The listing is complete for them.
    package let slots: SlotTally

    package init(_ buckets: [Bucket], of slots: SlotTally) {
        self.buckets = buckets
        self.slots = slots
    }
}

extension BucketPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.buckets)
        writer.write(self.slots)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            try reader.readMessages(field: "buckets", limit: CatalogLimits.bucketPage),
            of: try SlotTally(from: &reader))
    }
}
