package import OrderedStorage
internal import Primitives
internal import Wire

extension CatalogView {
    func value(of row: SlotRowName) throws(StoreError) -> [UInt8]? {
        try self.value(row.section.family, row.key)
    }

    /// Returns a summary of the slots that the group owns.
    package func ownedSlots() throws(StoreError) -> SlotTally {
        try self.row(CatalogFamilies.rows, CatalogKeys.ownedSlots) ?? SlotTally()
    }

    /// Returns the imports in progress, in slot order. There are few, because each belongs to a
    /// move recorded in group 0.
    func slotImports() throws(StoreError) -> [SlotImport] {
        try self.rows(KeyRange(prefix: CatalogKeys.slotImports))
    }

    func slotDrops() throws(StoreError) -> [SlotDrop] {
        try self.rows(KeyRange(prefix: CatalogKeys.slotDrops))
    }

    // MARK: Rows that expire

    /// The maximum number of queue entries that one call scans.
    private static let maxExpiryEntriesRead = 10_000

    /// Returns up to `CatalogLimits.expiredRowsPerCommand` of the rows in the wanted sections that
    /// have expired by `time`, oldest first.
    func expiredRows(
        by time: Timestamp, where isWanted: (SlotSection) -> Bool
    ) throws(StoreError) -> [SlotRowName] {
        let cursor = self.scan(CatalogFamilies.rows, CatalogKeys.expiryQueue(by: time))
        var rows: [SlotRowName] = []
        var read = 0
        while rows.count < CatalogLimits.expiredRowsPerCommand, read < Self.maxExpiryEntriesRead,
            let pair = try cursor.next()
        {
            read += 1
            let row = try Self.parse(pair.key, with: CatalogKeys.row(ofExpiry:))
            // Rows in other groups' slots are expired by their owner.
            guard isWanted(row.section), let slot = row.slot,
                case .owned = try self.ownership(of: slot)
            else { continue }
            rows.append(row)
        }
        return rows
    }
}
