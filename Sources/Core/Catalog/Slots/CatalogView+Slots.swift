package import OrderedStorage
internal import Primitives
internal import Wire

extension CatalogView {
    func value(of row: SlotRowName) throws(StoreError) -> [UInt8]? {
        try self.value(row.section.family, row.key)
    }

    /// The slots that the group owns.
    package func ownedSlots() throws(StoreError) -> SlotTally {
        try self.row(CatalogFamilies.rows, CatalogKeys.ownedSlots) ?? SlotTally()
    }

    /// The slots that the group is importing, ascending. There are only a few, because each belongs
    /// to a move that group 0 keeps.
    func slotImports() throws(StoreError) -> [SlotImport] {
        try self.allRows(CatalogKeys.slotImports)
    }

    func slotDrops() throws(StoreError) -> [SlotDrop] { try self.allRows(CatalogKeys.slotDrops) }

    private func allRows<Row: WireMessage>(_ prefix: [UInt8]) throws(StoreError) -> [Row] {
        let cursor = self.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        var rows: [Row] = []
        while let pair = try cursor.next() {
            rows.append(try Self.decode(pair.value, of: CatalogFamilies.rows, pair.key))
        }
        return rows
    }

    // MARK: Rows that expire

    /// How many rows of the queue one look reads.
    private static let endingsRead = 10_000

    /// The first rows of some sections whose time is over, at most `CatalogLimits.endingsPerCommand`.
    func endings(
        by time: Timestamp, where isWanted: (SlotSection) -> Bool
    ) throws(StoreError) -> [SlotRowName] {
        let cursor = self.scan(CatalogFamilies.rows, CatalogKeys.endings(by: time))
        var rows: [SlotRowName] = []
        var read = 0
        while rows.count < CatalogLimits.endingsPerCommand, read < Self.endingsRead,
            let pair = try cursor.next()
        {
            read += 1
            let row: SlotRowName
            do throws(FormatError) { row = try CatalogKeys.row(ofEnding: pair.key) } catch {
                throw .corrupt("\(Hex.encode(pair.key)) is no ending: \(error)")
            }
            // Rows of slots that this group doesn't own are ended by the owner.
            guard isWanted(row.section), let slot = row.slot,
                case .owned = try self.ownership(of: slot)
            else { continue }
            rows.append(row)
        }
        return rows
    }
}
