import OrderedStorage
import Primitives
import Wire

/// Returns one page of a bucket's open uploads.
package struct UploadsQuery: Query {
    package static let rules = QueryRules(
        tag: 18, answerTag: 19, mayAnswerFromMemory: false)

    package let list: ListUploads
    package init(_ list: ListUploads) { self.list = list }

    package var slot: Slot? { self.list.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<UploadPage> {
        guard try view.hasBucket(self.list.bucket) else { return .noSuchBucket }
        return .found(try view.uploads(self.list))
    }
}

extension UploadsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.list) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ListUploads(from: &reader))
    }
}
