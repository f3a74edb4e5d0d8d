import OrderedStorage
import Primitives
import Wire

/// Returns the group's applied position.
@Wire package struct AppliedQuery: Query {
    package static let rules = QueryRules(tag: 9, mayAnswerFromMemory: true)

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<AppliedPosition> {
        .found(try view.applied() ?? .start)
    }
}
