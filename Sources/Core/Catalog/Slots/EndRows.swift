package import OrderedStorage
package import Primitives
internal import Wire

/// Ends rows that have expired: sessions of users, and what was deleted or replaced in drives.
///
/// All such rows of a group are in one queue, ordered by the time when they expire. The leader
/// proposes the first rows of the queue. The group checks again that they have expired when it
/// applies the command.
package struct EndRows: Command {
    package static let rules = CommandRules(
        tag: 170, scope: .dataGroups, proposer: .leader, mayRepeat: true)

    /// At most `CatalogLimits.endingsPerCommand`.
    package let rows: [SlotRowName]
    package init(_ rows: [SlotRowName]) { self.rows = rows }

    package enum Outcome: UInt8, CommandOutcome {
        case rowsEnded = 130
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        for row in self.rows where entry.hasSpareRows {
            guard let value = try entry.view.value(of: row), try self.isOver(row, value, entry)
            else { continue }
            try row.section.finish(row.key, value, in: entry)
        }
        return .rowsEnded
    }

    private func isOver(
        _ row: SlotRowName, _ value: [UInt8], _ entry: OpenEntry
    ) throws(StoreError) -> Bool {
        guard let slot = row.slot, case .owned = try entry.ownership(of: slot) else { return false }
        do throws(FormatError) {
            guard let end = try row.section.end(of: value) else { return false }
            return end <= entry.now
        } catch {
            throw .corrupt("row \(Hex.encode(row.key)) cannot be read: \(error)")
        }
    }
}

extension EndRows: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.writeMessages(self.rows) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            try reader.readMessages(field: "rows", limit: CatalogLimits.endingsPerCommand))
    }
}

extension SlotRowName: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.section.rawValue)
        writer.writeBytes(self.key)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let section = SlotSection(rawValue: try reader.read()) else {
            throw .invalid(field: "section of a row", offset: at)
        }
        self.init(
            section: section,
            key: Array(try reader.readBytes(field: "key", limit: CatalogLimits.rowKeyBytes)))
    }
}

extension SlotRowName {
    /// The slot that the row belongs to. Nil if the key is too short to contain one.
    var slot: Slot? {
        let start = self.section.prefixBytes
        guard self.key.count >= start + 2 else { return nil }
        return Slot(rawValue: UInt16(self.key[start]) << 8 | UInt16(self.key[start + 1]))
    }
}

extension CatalogKeys {
    private static let endings: [UInt8] = [Kind.ending.rawValue]

    /// Orders all rows of the group that expire by the time when they do.
    static func ending(_ row: SlotRowName, at end: Timestamp) -> [UInt8] {
        Self.key(.ending) {
            $0.write(end.milliseconds)
            $0.write(row.section.rawValue)
            $0.writeRaw(row.key)
        }
    }

    /// The places in the queue of all rows that expire by `time`.
    static func endings(by time: Timestamp) -> KeyRange {
        KeyRange(
            start: Self.endings, end: Self.key(.ending) { $0.write(time.milliseconds + 1) })
    }

    static func row(ofEnding key: [UInt8]) throws(FormatError) -> SlotRowName {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        _ = try reader.read(Int64.self)
        guard let section = SlotSection(rawValue: try reader.read()) else {
            throw .invalid(field: "section of a row", offset: 0)
        }
        return SlotRowName(section: section, key: reader.readRest())
    }
}

extension EndRows {
    /// The command for the first rows in the group's queue that have expired. Nil if there are
    /// none.
    package static func due(at time: Timestamp, in view: CatalogView) throws(StoreError) -> EndRows?
    {
        let rows = try view.endings(by: time) { !$0.isEndedByDuty }
        return rows.isEmpty ? nil : EndRows(rows)
    }
}
