package import OrderedStorage
package import Primitives
internal import Wire

/// Expires rows such as user sessions, trashed items and old file versions.
///
/// All of a group's expiring rows are in one queue, ordered by expiry. The leader proposes the
/// first of them, and the command checks again that each has expired.
package struct ExpireRows: Command {
    package static let rules = CommandRules(
        tag: 170, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    /// At most `CatalogLimits.expiredRowsPerCommand`.
    package let rows: [SlotRowName]
    package init(_ rows: [SlotRowName]) { self.rows = rows }

    package enum Outcome: UInt8, CommandOutcome {
        case rowsExpired = 130
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        for row in self.rows where entry.hasSpareRows {
            guard let slot = row.slot, try entry.enter(slot),
                let value = try entry.view.value(of: row), try self.hasExpired(row, value, entry)
            else { continue }
            try row.section.expire(row.key, value, in: entry)
        }
        return .rowsExpired
    }

    private func hasExpired(
        _ row: SlotRowName, _ value: [UInt8], _ entry: OpenEntry
    ) throws(StoreError) -> Bool {
        do throws(FormatError) {
            guard let end = try row.section.expiry(of: value) else { return false }
            return end <= entry.now
        } catch {
            throw .undecodable(row.key, error)
        }
    }
}

extension ExpireRows: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.writeMessages(self.rows) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            try reader.readMessages(field: "rows", limit: CatalogLimits.expiredRowsPerCommand))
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
            throw .invalid(field: "row section", offset: at)
        }
        self.init(
            section: section,
            key: Array(try reader.readBytes(field: "key", limit: CatalogLimits.rowKeyBytes)))
    }
}

extension SlotRowName {
    /// The row's slot, or `nil` if the key is too short to contain one.
    package var slot: Slot? {
        let start = self.section.prefixBytes
        guard self.key.count >= start + 2 else { return nil }
        return Slot(rawValue: UInt16(self.key[start]) << 8 | UInt16(self.key[start + 1]))
    }
}

extension CatalogKeys {
    private static let expiryPrefix: [UInt8] = [Kind.expiry.rawValue]

    /// Returns the key of a row's entry in the expiry queue, which is ordered by time.
    static func expiry(_ row: SlotRowName, at end: Timestamp) -> [UInt8] {
        Self.key(.expiry) {
            $0.write(end.milliseconds)
            $0.write(row.section.rawValue)
            $0.writeRaw(row.key)
        }
    }

    /// Returns the range of queue entries that expire by `time`.
    static func expiryQueue(by time: Timestamp) -> KeyRange {
        KeyRange(
            start: Self.expiryPrefix, end: Self.key(.expiry) { $0.write(time.milliseconds + 1) })
    }

    package static func row(ofExpiry key: [UInt8]) throws(FormatError) -> SlotRowName {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        _ = try reader.read(Int64.self)
        guard let section = SlotSection(rawValue: try reader.read()) else {
            throw .invalid(field: "row section", offset: 0)
        }
        return SlotRowName(section: section, key: reader.readRest())
    }
}

extension ExpireRows {
    /// Returns a command for the first expired rows in the queue, or `nil` if there are none.
    package static func due(at time: Timestamp, in view: CatalogView) throws(StoreError)
        -> ExpireRows?
    {
        let rows = try view.expiredRows(by: time) { !$0.isExpiredByDuty }
        return rows.isEmpty ? nil : ExpireRows(rows)
    }
}
