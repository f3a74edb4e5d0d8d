import OrderedStorage
import Primitives
import Wire

/// Returns the group's outstanding repairs.
@Wire package struct RepairLedgerQuery: Query {
    package static let rules = QueryRules(tag: 131, mayAnswerFromMemory: false)

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<RepairReport> {
        .found(
            RepairReport(
                try view.repairLedger(), underReplicatedSince: try view.underReplicatedSince()))
    }
}

/// The result of a `RepairLedgerQuery`.
@Wire package struct RepairReport: WireMessage, Equatable {
    @Label("_") package let ledger: RepairLedger
    /// The log time at which the oldest repair of an under-replicated chunk began, or `nil` if
    /// there is none.
    package let underReplicatedSince: Timestamp?
}
