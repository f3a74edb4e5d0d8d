import OrderedStorage
import Primitives
import Wire

/// Returns one page of the chunks that a node holds according to their rows.
package struct HoldingsQuery: Query {
    package static let rules = QueryRules(
        tag: 132, answerTag: 132, mayAnswerFromMemory: false)

    package let list: ListHoldings

    package init(_ list: ListHoldings) {
        self.list = list
    }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<HoldingsPage> {
        .found(try view.holdings(self.list))
    }
}

extension HoldingsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.list)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ListHoldings(from: &reader))
    }
}
