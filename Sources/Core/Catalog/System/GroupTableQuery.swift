import OrderedStorage
import Primitives
import Wire

/// Returns the group table, or `.absent` before bootstrap.
@Wire package struct GroupTableQuery: Query {
    package static let rules = QueryRules(tag: 35, mayAnswerFromMemory: true)

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<GroupTable> {
        try view.groupTable().map { .found($0) } ?? .absent
    }
}
