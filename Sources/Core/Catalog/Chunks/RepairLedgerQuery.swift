package import OrderedStorage
package import Primitives
internal import Wire

/// Asks which repairs the group's chunks need.
package struct RepairLedgerQuery: Query {
    package static let rules = QueryRules(
        tag: 131, answerTag: 131, mayAnswerFromMemory: false)

    package init() {}

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<RepairReport> {
        .found(RepairReport(try view.repairLedger(), lackingSince: try view.lackingSince()))
    }
}

extension RepairLedgerQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init()
    }
}

package struct RepairReport: Equatable, Sendable {
    package let ledger: RepairLedger
    /// The log time when the oldest repair of a chunk that lacks copies began. Nil if no chunk
    /// lacks any.
    package let lackingSince: Timestamp?

    package init(_ ledger: RepairLedger, lackingSince: Timestamp?) {
        self.ledger = ledger
        self.lackingSince = lackingSince
    }
}

extension RepairReport: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.ledger)
        writer.writeOptional(self.lackingSince) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            try RepairLedger(from: &reader),
            lackingSince: try reader.readOptional { (reader) throws(FormatError) in
                try reader.readTimestamp()
            })
    }
}
