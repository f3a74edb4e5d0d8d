import OrderedStorage
import Primitives
import Wire

/// Returns all nodes.
@Wire package struct NodesQuery: Query {
    package static let rules = QueryRules(tag: 34, mayAnswerFromMemory: false)

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<[NodeRecord]> {
        .found(try view.nodes())
    }
}
