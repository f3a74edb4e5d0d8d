import OrderedStorage
import Primitives
import Wire

/// Returns all nodes.
@Wire public struct NodesQuery: Query {
    public static let rules = QueryRules(tag: 34, mayAnswerFromMemory: false)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[NodeRecord]> {
        .found(try view.nodes())
    }
}
