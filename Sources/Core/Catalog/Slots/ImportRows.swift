import OrderedStorage
import Primitives
import Wire

/// Imports a batch of rows for slots that the group is about to adopt. The rows are invisible to
/// requests until then.
///
/// Batches are applied in order. A duplicate is acknowledged without effect, and one that arrives
/// early is refused, so a delayed batch can't undo a later one.
package struct ImportRows: Command {
    package static let rules = CommandRules(
        tag: 164, scope: .dataGroups, proposer: .metaNode, isIdempotent: true, grows: true)

    package let slots: SlotRange
    package let epoch: Epoch
    /// The batch's zero-based position within the attempt.
    package let batch: UInt64
    /// Whether the old group has released the slots. They have no owner until these rows are
    /// imported, so the group accepts them even on a full disk. `SlotMoveSettings.gapBytes` bounds
    /// their size.
    package let isAfterRelease: Bool
    /// At most `CatalogLimits.rowsPerImport` rows. An empty batch checks that the group has free
    /// space.
    package let rows: [ImportedRow]

    package init(
        slots: SlotRange, epoch: Epoch, batch: UInt64, isAfterRelease: Bool = false,
        rows: [ImportedRow]
    ) {
        self.slots = slots
        self.epoch = epoch
        self.batch = batch
        self.isAfterRelease = isAfterRelease
        self.rows = rows
    }

    package enum Outcome: CommandOutcome {
        /// The group has imported this many batches of the attempt.
        case rowsImported(batches: UInt64)
        /// The group is importing the slots in a different epoch.
        case staleEpoch(Epoch)
        /// A `ClearImport` or an earlier batch is missing.
        case slotsNotImported
        /// A row can't be decoded, or belongs to another slot.
        case malformed
        /// The group would have secrets under more than `CatalogLimits.masterKeys` keys.
        case limitReached
    }

    package var grows: Bool { !self.isAfterRelease }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var pending = try entry.view.slotImports().first(where: { $0.slots == self.slots })
        else { return .slotsNotImported }
        guard pending.epoch == self.epoch else { return .staleEpoch(pending.epoch) }
        guard case .importing(let batches) = pending.stage else { return .slotsNotImported }
        if self.batch < batches { return .rowsImported(batches: batches) }
        guard self.batch == batches else { return .slotsNotImported }
        // Decode all rows before writing any, so that the batch is imported atomically.
        var indexes: [IndexEntries?] = []
        do throws(FormatError) {
            for row in self.rows {
                guard row.name.belongs(to: self.slots) else { return .malformed }
                guard let value = row.value else {
                    indexes.append(nil)
                    continue
                }
                indexes.append(try row.name.section.indexEntries(of: row.name.key, value))
            }
        } catch { return .malformed }
        guard try entry.slotRows.canCount(indexes.compactMap { $0?.secret }) else {
            return .limitReached
        }
        for (row, indexes) in zip(self.rows, indexes) { try entry.slotRows.replace(row, indexes) }
        pending.stage = .importing(batches: batches + 1)
        entry.slotRows.setImport(pending)
        return .rowsImported(batches: batches + 1)
    }
}

/// A row in transit between groups.
package struct ImportedRow: Equatable, Sendable {
    package let name: SlotRowName
    /// The row's value, or `nil` if it was deleted after an earlier batch included it.
    package let value: [UInt8]?

    package init(name: SlotRowName, value: [UInt8]?) {
        self.name = name
        self.value = value
    }

    /// The maximum encoding overhead of a row, beyond its key and value.
    static let frameBytes = 16

    /// An upper bound on the row's encoded size.
    package var sizeBytes: Int {
        Self.frameBytes + self.name.key.count + (self.value?.count ?? 0)
    }
}

extension ImportRows: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.slots)
        writer.write(self.epoch.rawValue)
        writer.write(self.batch)
        writer.write(self.isAfterRelease)
        writer.writeMessages(self.rows)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            slots: try SlotRange(from: &reader), epoch: Epoch(try reader.read()),
            batch: try reader.read(), isAfterRelease: try reader.readBool(),
            rows: try reader.readMessages(field: "rows", limit: CatalogLimits.rowsPerImport))
    }
}

extension ImportedRow: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name.section.rawValue)
        writer.writeBytes(self.name.key)
        writer.writeOptional(self.value) { $0.writeBytes($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let section = SlotSection(rawValue: try reader.read()) else {
            throw .invalid(field: "row section", offset: at)
        }
        let key = try reader.readBytes(field: "row key", limit: CatalogLimits.rowKeyBytes)
        let value = try reader.readOptional { (reader) throws(FormatError) in
            Array(
                try reader.readBytes(field: "row value", limit: CatalogLimits.rowValueBytes))
        }
        self.init(name: SlotRowName(section: section, key: Array(key)), value: value)
    }
}

extension ImportRows.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .rowsImported(let batches): writer.write(tag: 13) { $0.write(batches) }
        case .staleEpoch(let epoch): writer.write(tag: 9) { $0.write(epoch.rawValue) }
        case .slotsNotImported: writer.write(UInt8(10))
        case .malformed: writer.write(UInt8(1))
        case .limitReached: writer.write(UInt8(5))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 13: self = .rowsImported(batches: try reader.read())
        case 9: self = .staleEpoch(Epoch(try reader.read()))
        case 10: self = .slotsNotImported
        case 1: self = .malformed
        case 5: self = .limitReached
        default: throw reader.unknownOutcome
        }
    }
}
