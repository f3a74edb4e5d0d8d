import OrderedStorage
import Primitives
import Wire

/// Returns a bucket's row.
package struct BucketQuery: Query {
    package static let rules = QueryRules(
        tag: 3, answerTag: 6, mayAnswerFromMemory: true)

    package let name: BucketName

    package init(_ name: BucketName) {
        self.name = name
    }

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

extension BucketQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try BucketName(from: &reader))
    }
}
