import OrderedStorage
import Primitives
import Wire

/// Returns the group's outstanding repairs.
@Wire public struct RepairLedgerQuery: Query {
    public static let rules = QueryRules(tag: 131, mayAnswerFromMemory: false)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<RepairLedger> {
        .found(try view.repairLedger())
    }
}
