import OrderedStorage
import Primitives
import Wire

/// Returns one page of the chunks that a node must delete.
package struct DeletionsQuery: Query {
    package static let rules = QueryRules(
        tag: 128, answerTag: 128, mayAnswerFromMemory: false)

    package let list: ListDeletions

    package init(_ list: ListDeletions) {
        self.list = list
    }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<DeletionPage> {
        .found(try view.deletions(self.list))
    }
}

extension DeletionsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.list)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ListDeletions(from: &reader))
    }
}
