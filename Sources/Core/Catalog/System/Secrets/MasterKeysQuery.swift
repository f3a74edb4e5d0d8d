import OrderedStorage
import Primitives
import Wire

/// Returns the group's `MasterKeys`.
@Wire public struct MasterKeysQuery: Query {
    public static let rules = QueryRules(tag: 192, mayAnswerFromMemory: true)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<MasterKeys> {
        .found(try view.masterKeys())
    }
}
