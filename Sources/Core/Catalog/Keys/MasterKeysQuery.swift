import OrderedStorage
import Primitives
import Wire

/// Returns the group's `MasterKeys`.
@Wire package struct MasterKeysQuery: Query {
    package static let rules = QueryRules(tag: 192, mayAnswerFromMemory: true)

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<MasterKeys> {
        .found(try view.masterKeys())
    }
}
