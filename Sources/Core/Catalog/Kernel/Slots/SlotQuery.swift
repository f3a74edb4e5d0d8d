import OrderedStorage
import Primitives
import Wire

/// Returns the group's ownership of a slot, or `.absent` if it never owned it.
@Wire public struct SlotQuery: Query {
    public static let rules = QueryRules(tag: 7, mayAnswerFromMemory: true)

    @Label("of") public let target: Slot

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<SlotOwnership> {
        QueryResult(try view.ownership(of: self.target))
    }
}
