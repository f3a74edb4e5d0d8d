import OrderedStorage
import Primitives
import Wire

extension CatalogView {
    func value(of row: SlotRowName) throws(StoreError) -> [UInt8]? {
        try self.value(row.section.family, row.key)
    }

    /// Returns a summary of the slots that the group owns.
    public func ownedSlots() throws(StoreError) -> SlotTally {
        try self.get(Tables.ownedSlots.key) ?? SlotTally()
    }

    /// Returns the imports in progress, in slot order. There are few, because each belongs to a
    /// move recorded in group 0.
    func slotImports() throws(StoreError) -> [SlotImport] {
        try self.values(Tables.slotImports.all)
    }

    func slotDrops() throws(StoreError) -> [SlotDrop] { try self.values(Tables.slotDrops.all) }

    // MARK: Rows that expire

    /// The maximum number of queue entries that one call scans.
    private static let maxExpiryEntriesRead = 10_000

    /// Returns the group's clock as of the last entry, or as an entry at `reading` would have it.
    public func clock(at reading: ClockReading? = nil) throws(StoreError) -> GroupClock {
        var clock: GroupClock = try self.get(Tables.clock.key) ?? GroupClock()
        clock.time = try self.applied()?.time ?? clock.time
        if let reading { clock.follow(reading) }
        return clock
    }

    /// Returns the first `CatalogLimits.expiredRowsPerCommand` rows in a range of dates in
    /// `Tables.expiries`.
    func queuedRows(
        of section: SlotSection?, after start: Timestamp = Timestamp(milliseconds: .min),
        through end: Timestamp = Timestamp(milliseconds: .max)
    ) throws(StoreError) -> [SlotRowName] {
        guard start < end else { return [] }
        let keys = [start, end].map {
            Tables.expiries.prefix(section?.rawValue ?? 0, $0 + .milliseconds(1)).prefix
        }
        let cursor = self.scan(
            RowRange(table: Tables.expiries, prefix: [], start: keys[0], end: keys[1]))
        var rows: [SlotRowName] = []
        var read = 0
        while rows.count < CatalogLimits.expiredRowsPerCommand, read < Self.maxExpiryEntriesRead,
            let row = try cursor.next()?.fields().2
        {
            read += 1
            // Rows in other groups' slots are expired by their owner.
            if try self.owns(row) { rows.append(row) }
        }
        return rows
    }

    func restore() throws(StoreError) -> Restore? { try self.get(Tables.restore.key) }

    func vacancy(
        of slots: SlotRange, _ known: [(Slot, SlotOwnership)], for epoch: Epoch
    ) throws(StoreError) -> Vacancy {
        guard known.count == slots.count, known.allSatisfy({ $0.1.epoch <= epoch }) else {
            return .slotsBusy
        }
        let owned = known.filter { if case .owned = $0.1 { true } else { false } }
        if owned.isEmpty { return .vacant }
        if owned.allSatisfy({ $0.1.epoch == epoch }) { return .restored }
        // Every user and team has a drive, and every drive has a bucket row and a root item.
        let drive = UserName.firstAdministrator.drive
        for allowed in [Tables.buckets[drive].name, Tables.itemLocations[drive, .root].name] {
            let cursor = self.scan(allowed.section.family, allowed.section.keys(of: slots))
            while let row = try cursor.next() {
                if row.key != allowed.key { return .inUse }
            }
        }
        return .vacant
    }
}
