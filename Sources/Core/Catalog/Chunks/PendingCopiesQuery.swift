import OrderedStorage
import Primitives
import Wire

/// Returns one page of the copies that a node must create or verify.
@Wire public struct PendingCopiesQuery: Query {
    public static let rules = QueryRules(tag: 130, mayAnswerFromMemory: false)

    @Label("_") public let list: ListPendingCopies

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<PendingCopyPage> {
        .found(try view.pendingCopies(self.list))
    }
}
