import OrderedStorage
import Primitives
import Wire

/// Replaces the table's groups and slot assignments if `expected` is still its version. Slot moves
/// in progress are unaffected.
package struct SetGroupTable: Command {
    package static let rules = CommandRules(
        tag: 178, scope: .systemGroup, proposer: .leader, isIdempotent: true)

    package let expected: UInt64
    package let table: GroupTable

    package init(expected: UInt64, table: GroupTable) {
        self.expected = expected
        self.table = table
    }

    package enum Outcome: CommandOutcome {
        case groupTableSet(version: UInt64)
        /// The current version isn't `expected`, or the new version isn't greater.
        case groupTableChanged(current: UInt64)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let current = try entry.view.groupTable()
        if current == self.table { return .groupTableSet(version: self.table.version) }
        let version = current?.version ?? 0
        guard version == self.expected, self.table.version > version else {
            return .groupTableChanged(current: version)
        }
        // Keep the moves and never lower the epoch: only slot-move commands change them.
        var table = self.table
        table.epoch = max(table.epoch, current?.epoch ?? table.epoch)
        table.moves = current?.moves ?? []
        entry.put(CatalogFamilies.rows, CatalogKeys.groupTable, table.row)
        return .groupTableSet(version: self.table.version)
    }
}

extension SetGroupTable: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.expected)
        writer.write(self.table)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(expected: try reader.read(), table: try GroupTable(from: &reader))
    }
}

extension SetGroupTable.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .groupTableSet(let version): writer.write(tag: 72) { $0.write(version) }
        case .groupTableChanged(let version): writer.write(tag: 73) { $0.write(version) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 72: self = .groupTableSet(version: try reader.read())
        case 73: self = .groupTableChanged(current: try reader.read())
        default: throw reader.unknownOutcome
        }
    }
}
