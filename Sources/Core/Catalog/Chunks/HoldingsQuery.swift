import OrderedStorage
import Primitives
import Wire

/// Returns one page of the chunks that a node holds according to their rows.
@Wire package struct HoldingsQuery: Query {
    package static let rules = QueryRules(tag: 132, mayAnswerFromMemory: false)

    @Label("_") package let list: ListHoldings

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<HoldingsPage> {
        .found(try view.holdings(self.list))
    }
}
