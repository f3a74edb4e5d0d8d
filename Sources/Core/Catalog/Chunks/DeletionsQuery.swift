import OrderedStorage
import Primitives
import Wire

/// Returns one page of the chunks that a node must delete.
@Wire public struct DeletionsQuery: Query {
    public static let rules = QueryRules(tag: 128, mayAnswerFromMemory: false)

    @Label("_") public let list: ListDeletions

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<DeletionPage> {
        .found(try view.deletions(self.list))
    }
}
