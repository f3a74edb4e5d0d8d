import OrderedStorage
import Primitives
import Wire

/// Returns one page of a bucket's objects.
package struct ObjectsQuery: Query {
    package static let rules = QueryRules(
        tag: 5, answerTag: 8, mayAnswerFromMemory: false)

    package let list: ListObjects
    package init(_ list: ListObjects) { self.list = list }

    package var slot: Slot? { self.list.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<ObjectPage> {
        guard try view.hasBucket(self.list.bucket) else { return .noSuchBucket }
        return .found(try view.objects(self.list))
    }
}

extension ObjectsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.list) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ListObjects(from: &reader))
    }
}
