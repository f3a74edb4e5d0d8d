import OrderedStorage
import Primitives
import Wire

/// Returns one page of the keys in a list. The result is absent while the index is incomplete.
@Wire public struct IndexQuery: PagedQuery {
    public static let rules = QueryRules(tag: 58, mayAnswerFromMemory: false)

    @Label("_") public let list: IndexList
    public var after: KeySuffix?
    @Limit(1...CatalogLimits.listPage) public private(set) var limit: Int = CatalogLimits.listPage

    public var slot: Slot? { self.list.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<
        Page<KeySuffix, KeySuffix>
    > {
        guard try view.indexBuild()?.stage == .complete else { return .absent }
        let rows = self.list.rows
        return .found(
            try PageBudget(self.limit, in: view).page(at: rows, after: self.after?.bytes) {
                (row) throws(StoreError) in
                KeySuffix(Array(row.key.bytes[rows.prefix.count...]))
            })
    }
}
