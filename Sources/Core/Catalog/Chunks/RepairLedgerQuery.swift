import OrderedStorage
import Primitives
import Wire

/// Returns the group's outstanding repairs.
@Wire public struct RepairLedgerQuery: Query {
    public static let rules = QueryRules(tag: 131, mayAnswerFromMemory: false)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<RepairReport> {
        .found(
            RepairReport(
                try view.repairLedger(), underReplicatedSince: try view.underReplicatedSince()))
    }
}

/// The result of a `RepairLedgerQuery`.
@Wire public struct RepairReport: WireMessage, Equatable {
    @Label("_") public let ledger: RepairLedger
    /// The log time at which the oldest repair of an under-replicated chunk began, or `nil` if
    /// there is none.
    public let underReplicatedSince: Timestamp?
}
