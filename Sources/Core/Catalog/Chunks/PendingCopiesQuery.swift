import OrderedStorage
import Primitives
import Wire

/// Returns one page of the copies that a node must create or verify.
@Wire package struct PendingCopiesQuery: Query {
    package static let rules = QueryRules(tag: 130, mayAnswerFromMemory: false)

    @Label("_") package let list: ListPendingCopies

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<PendingCopyPage> {
        .found(try view.pendingCopies(self.list))
    }
}
