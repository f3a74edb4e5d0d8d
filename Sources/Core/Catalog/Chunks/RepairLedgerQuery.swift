import OrderedStorage
import Primitives
import Wire

/// Returns the group's outstanding repairs.
package struct RepairLedgerQuery: Query {
    package static let rules = QueryRules(
        tag: 131, answerTag: 131, mayAnswerFromMemory: false)

    package init() {}

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<RepairReport> {
        .found(
            RepairReport(
                try view.repairLedger(), underReplicatedSince: try view.underReplicatedSince()))
    }
}

extension RepairLedgerQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init()
    }
}

/// The result of a `RepairLedgerQuery`.
package struct RepairReport: Equatable, Sendable {
    package let ledger: RepairLedger
    /// The log time at which the oldest repair of an under-replicated chunk began, or `nil` if
    /// there is none.
    package let underReplicatedSince: Timestamp?

    package init(_ ledger: RepairLedger, underReplicatedSince: Timestamp?) {
        self.ledger = ledger
        self.underReplicatedSince = underReplicatedSince
    }
}

extension RepairReport: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.ledger)
        writer.writeOptional(self.underReplicatedSince) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            try RepairLedger(from: &reader),
            underReplicatedSince: try reader.readOptional { (reader) throws(FormatError) in
                try reader.readTimestamp()
            })
    }
}
