import OrderedStorage
import Primitives
import Wire

/// Returns one page of the copies that a node must create or verify.
package struct PendingCopiesQuery: Query {
    package static let rules = QueryRules(
        tag: 130, answerTag: 130, mayAnswerFromMemory: false)

    package let list: ListPendingCopies

    package init(_ list: ListPendingCopies) {
        self.list = list
    }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<PendingCopyPage> {
        .found(try view.pendingCopies(self.list))
    }
}

extension PendingCopiesQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.list)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ListPendingCopies(from: &reader))
    }
}
