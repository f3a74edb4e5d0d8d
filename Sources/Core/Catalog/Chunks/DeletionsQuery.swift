import OrderedStorage
import Primitives
import Wire

/// Returns one page of the chunks that a node must delete.
@Wire package struct DeletionsQuery: Query {
    package static let rules = QueryRules(tag: 128, mayAnswerFromMemory: false)

    @Label("_") package let list: ListDeletions

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<DeletionPage> {
        .found(try view.deletions(self.list))
    }
}
