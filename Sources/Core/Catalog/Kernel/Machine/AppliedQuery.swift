import OrderedStorage
import Primitives
import Wire

/// Returns the group's applied position.
@Wire public struct AppliedQuery: Query {
    public static let rules = QueryRules(tag: 9, mayAnswerFromMemory: true)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<AppliedPosition> {
        .found(try view.applied() ?? .start)
    }
}
