import OrderedStorage
import Primitives

/// Writes and erases slot rows together with their index entries. Requests never see rows that are
/// being imported or dropped, because every command and query first checks slot ownership.
struct SlotRows {
    let entry: OpenEntry

    // MARK: Erasing

    /// Erases the next rows of the slots. Returns the position to resume at, or `nil` if none
    /// remain.
    ///
    /// An unindexed section is erased as one range. Other rows are erased one by one, with their
    /// index entries. Each command resumes where the last ended, so it doesn't scan deleted rows.
    func erase(_ slots: SlotRange, from place: SlotErasure) throws(StoreError) -> SlotErasure? {
        var place = place
        var budget = CatalogLimits.rowsErasedPerCommand
        while true {
            let section = place.section
            let whole = section.keys(of: slots)
            let range = KeyRange(start: place.next ?? whole.start, end: whole.end)
            if section.isIndexed {
                let cursor = self.entry.view.scan(section.family, range)
                while let pair = try cursor.next() {
                    guard budget > 0 else { return SlotErasure(section: section, next: pair.key) }
                    budget -= 1
                    let row = SlotRowName(section: section, key: pair.key)
                    try self.eraseIndexEntries(of: row, pair.value)
                    self.entry.delete(section.family, pair.key)
                }
            } else {
                // Even if a scan finds nothing. A row that it missed would return with its slot.
                self.entry.delete(section.family, in: range)
            }
            guard let next = section.next else { return nil }
            place = SlotErasure(section: next, next: nil)
        }
    }

    private func eraseIndexEntries(of row: SlotRowName) throws(StoreError) {
        guard row.section.isIndexed else { return }
        guard let value = try self.entry.view.value(of: row) else { return }
        try self.eraseIndexEntries(of: row, value)
    }

    private func eraseIndexEntries(of row: SlotRowName, _ value: [UInt8]) throws(StoreError) {
        let indexes = try row.section.kind.indexEntries(ofStored: row.key, value)
        for key in indexes.keys { self.entry.delete(key) }
        try indexes.tally?.count(in: self.entry, isAdded: false)
        self.entry.forgetCached(row.section)
    }

    // MARK: Writing

    /// Returns the index entries of a row that a command writes. An invalid row aborts the command.
    func indexEntries(ofNew row: SlotRowName, _ value: [UInt8]) throws(StoreError) -> IndexEntries {
        do throws(FormatError) {
            return try row.section.kind.indexEntries(of: row.key, value)
        } catch {
            throw self.entry.abort(with: .refused(CommandRefusal(writing: error)))
        }
    }

    /// Replaces a row and its index entries. A `nil` value deletes the row.
    func replace(_ row: ImportedRow, _ indexes: IndexEntries?) throws(StoreError) {
        try self.eraseIndexEntries(of: row.name)
        guard let value = row.value, let indexes else {
            self.entry.delete(row.name.section.family, row.name.key)
            return
        }
        try self.write(row.name, value, indexes)
    }

    func write(_ row: SlotRowName, _ value: [UInt8], _ indexes: IndexEntries) throws(StoreError) {
        self.entry.put(row.section.family, row.key, value)
        for key in indexes.keys { self.entry.put(key) }
        try indexes.tally?.count(in: self.entry, isAdded: true)
        self.entry.forgetCached(row.section)
    }

    func setImport(_ pending: SlotImport) {
        self.entry.put(Tables.slotImports[pending.slots.first], pending)
    }
}
