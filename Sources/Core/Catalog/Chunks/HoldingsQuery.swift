import OrderedStorage
import Primitives
import Wire

/// Returns one page of the chunks that a node holds according to their rows.
@Wire public struct HoldingsQuery: Query {
    public static let rules = QueryRules(tag: 132, mayAnswerFromMemory: false)

    @Label("_") public let list: ListHoldings

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<HoldingsPage> {
        .found(try view.holdings(self.list))
    }
}
