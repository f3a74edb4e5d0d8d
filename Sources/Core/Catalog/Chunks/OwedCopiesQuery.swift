package import OrderedStorage
package import Primitives
internal import Wire

/// Asks which copies a node must make or prove.
package struct OwedCopiesQuery: Query {
    package static let rules = QueryRules(
        tag: 130, answerTag: 130, mayAnswerFromMemory: false)

    package let list: ListOwedCopies

    package init(_ list: ListOwedCopies) {
        self.list = list
    }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<OwedCopyPage> {
        .found(try view.owedCopies(self.list))
    }
}

extension OwedCopiesQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.list)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ListOwedCopies(from: &reader))
    }
}
