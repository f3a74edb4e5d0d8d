import OrderedStorage
import Primitives
import Wire

/// Imports a batch of rows for slots that the group is about to adopt. The rows are invisible to
/// requests until then.
///
/// Batches are applied in order. A duplicate is acknowledged without effect, and one that arrives
/// early is refused, so a delayed batch can't undo a later one.
@Wire public struct ImportRows: Command {
    public static let rules = CommandRules(
        tag: 164, scope: .dataGroups, proposer: .metaNode, isIdempotent: true, grows: true)

    public let slots: SlotRange
    public let epoch: Epoch
    /// The batch's zero-based position within the attempt.
    public let batch: UInt64
    /// Whether the old group has released the slots. They have no owner until these rows are
    /// imported, so the group accepts them even on a full disk. `SlotMoveSettings.gapBytes` bounds
    /// their size.
    public private(set) var isAfterRelease = false
    /// An empty batch checks that the group has free space.
    @Limit(CatalogLimits.rowsPerImport) public let rows: [ImportedRow]

    @Wire public enum Outcome: CommandOutcome {
        /// The group has imported this many batches of the attempt.
        @Tag(13) case rowsImported(batches: UInt64)
        /// The group is importing the slots in a different epoch.
        @Tag(9) case staleEpoch(Epoch)
        /// A `ClearImport` or an earlier batch is missing.
        @Tag(10) case slotsNotImported
        /// A row can't be decoded, belongs to another slot, or has two fragments on one node.
        @Tag(1) case malformed
        /// The group would have secrets under more than `CatalogLimits.masterKeys` keys.
        @Tag(5) case limitReached
    }

    public var grows: Bool { !self.isAfterRelease }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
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
                if row.name.section == Tables.chunks.section,
                    try ChunkRow(decoding: value).colocatesFragments
                {
                    return .malformed
                }
                indexes.append(try row.name.section.kind.indexEntries(of: row.name.key, value))
            }
        } catch { return .malformed }
        guard try entry.secrets.canCount(indexes.compactMap { $0?.secret?.envelope }) else {
            return .limitReached
        }
        for (row, indexes) in zip(self.rows, indexes) {
            try entry.slotRows.replace(try self.translated(row, in: entry), indexes)
        }
        pending.stage = .importing(batches: batches + 1)
        entry.slotRows.setImport(pending)
        return .rowsImported(batches: batches + 1)
    }

    /// Replaces the old group's log indices in a chunk row, since they are meaningless here. As a
    /// result, this group's earlier recounts can't correct the chunk, and pending copies are
    /// requested again.
    private func translated(
        _ row: ImportedRow, in entry: OpenEntry
    ) throws(StoreError) -> ImportedRow {
        guard let value = row.value, var chunk = try row.name.key(in: Tables.chunks)?.decode(value)
        else { return row }
        chunk.corrected = entry.index
        for record in chunk.records {
            chunk[record.fragment].repair?.instructedAt = entry.index
        }
        return ImportedRow(name: row.name, value: chunk.row)
    }
}
