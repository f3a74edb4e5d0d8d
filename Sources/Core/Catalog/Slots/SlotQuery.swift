import OrderedStorage
import Primitives
import Wire

/// Returns the group's ownership of a slot, or `.absent` if it never owned it.
@Wire package struct SlotQuery: Query {
    package static let rules = QueryRules(tag: 7, mayAnswerFromMemory: true)

    @Label("of") package let target: Slot

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<SlotOwnership> {
        try view.ownership(of: self.target).map { .found($0) } ?? .absent
    }
}
