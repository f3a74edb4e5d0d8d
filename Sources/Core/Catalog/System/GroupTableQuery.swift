import OrderedStorage
import Primitives
import Wire

/// Returns the group table, or `.absent` before bootstrap.
@Wire public struct GroupTableQuery: Query {
    public static let rules = QueryRules(tag: 35, mayAnswerFromMemory: true)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<GroupTable> {
        QueryResult(try view.groupTable())
    }
}
