package import OrderedStorage
package import Primitives
internal import Wire

/// Imports rows of slots that the group is about to adopt. No request sees the rows before that.
///
/// Pieces are applied in their order. A piece that was applied before gets the same outcome again,
/// and one that comes too early is refused. So a piece that the network delayed can't undo a later
/// one.
package struct ImportRows: Command {
    package static let rules = CommandRules(
        tag: 164, scope: .dataGroups, proposer: .metaNode, mayRepeat: true, grows: true)

    package let slots: SlotRange
    package let epoch: Epoch
    /// The number of pieces before this one in the attempt.
    package let piece: UInt64
    /// Whether the old group has released the slots. They have no owner until these rows are
    /// imported, so the group accepts the rows even if its disk is full.
    /// `SlotMoveSettings.gapBytes` limits their size.
    package let isBehindRelease: Bool
    /// At most `CatalogLimits.rowsPerPiece`. A command without rows asks whether there is room for
    /// more.
    package let rows: [ImportedRow]

    package init(
        slots: SlotRange, epoch: Epoch, piece: UInt64, isBehindRelease: Bool = false,
        rows: [ImportedRow]
    ) {
        self.slots = slots
        self.epoch = epoch
        self.piece = piece
        self.isBehindRelease = isBehindRelease
        self.rows = rows
    }

    package enum Outcome: CommandOutcome {
        /// - `pieces`: how many pieces of the attempt the group has imported.
        case rowsImported(pieces: UInt64)
        /// The group imports the slots in another epoch.
        case staleEpoch(Epoch)
        /// A `ClearImport` or an earlier piece is missing.
        case slotsNotImported
        /// A row can't be read, or belongs to another slot.
        case malformed
        /// The group would have secrets under more than `CatalogLimits.masterKeys` keys.
        case limitReached
    }

    /// After the release the rows must be accepted even on a full disk. Otherwise the slots would
    /// have no owner.
    package var grows: Bool { !self.isBehindRelease }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var taken = try entry.view.slotImports().first(where: { $0.slots == self.slots })
        else { return .slotsNotImported }
        guard taken.epoch == self.epoch else { return .staleEpoch(taken.epoch) }
        guard case .taking(let pieces) = taken.stage else { return .slotsNotImported }
        if self.piece < pieces { return .rowsImported(pieces: pieces) }
        guard self.piece == pieces else { return .slotsNotImported }
        // All rows are read before any is written, so that the piece is imported completely or not
        // at all.
        var traces: [SlotRowTraces?] = []
        do throws(FormatError) {
            for row in self.rows {
                guard row.name.isOf(self.slots) else { return .malformed }
                guard let value = row.value else {
                    traces.append(nil)
                    continue
                }
                traces.append(try row.name.section.traces(of: row.name.key, value))
            }
        } catch { return .malformed }
        guard try entry.slotRows.canCount(traces.compactMap { $0?.secret }) else {
            return .limitReached
        }
        for (row, traces) in zip(self.rows, traces) { try entry.slotRows.replace(row, traces) }
        taken.stage = .taking(pieces: pieces + 1)
        entry.slotRows.setImport(taken)
        return .rowsImported(pieces: pieces + 1)
    }
}

package struct ImportedRow: Equatable, Sendable {
    package let name: SlotRowName
    /// Nil if the row was deleted after an earlier piece contained it.
    package let value: [UInt8]?

    package init(name: SlotRowName, value: [UInt8]?) {
        self.name = name
        self.value = value
    }

    /// The most bytes that a row takes in a command in addition to its key and value.
    static let frameBytes = 16

    /// The most bytes that the row takes in a command.
    package var sizeBytes: Int {
        Self.frameBytes + self.name.key.count + (self.value?.count ?? 0)
    }
}

extension ImportRows: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.slots)
        writer.write(self.epoch.rawValue)
        writer.write(self.piece)
        writer.write(self.isBehindRelease)
        writer.writeMessages(self.rows)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            slots: try SlotRange(from: &reader), epoch: Epoch(try reader.read()),
            piece: try reader.read(), isBehindRelease: try reader.readBool(),
            rows: try reader.readMessages(field: "rows", limit: CatalogLimits.rowsPerPiece))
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
            throw .invalid(field: "section of a row", offset: at)
        }
        let key = try reader.readBytes(field: "key of a row", limit: CatalogLimits.rowKeyBytes)
        let value = try reader.readOptional { (reader) throws(FormatError) in
            Array(
                try reader.readBytes(field: "value of a row", limit: CatalogLimits.rowValueBytes))
        }
        self.init(name: SlotRowName(section: section, key: Array(key)), value: value)
    }
}

extension ImportRows.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .rowsImported(let pieces): writer.write(tag: 13) { $0.write(pieces) }
        case .staleEpoch(let epoch): writer.write(tag: 9) { $0.write(epoch.rawValue) }
        case .slotsNotImported: writer.write(UInt8(10))
        case .malformed: writer.write(UInt8(1))
        case .limitReached: writer.write(UInt8(5))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 13: self = .rowsImported(pieces: try reader.read())
        case 9: self = .staleEpoch(Epoch(try reader.read()))
        case 10: self = .slotsNotImported
        case 1: self = .malformed
        case 5: self = .limitReached
        default: throw reader.unknownOutcome
        }
    }
}
