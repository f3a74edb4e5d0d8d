internal import OrderedStorage
internal import Primitives
internal import Wire

/// Writes and erases rows of slots, together with their traces. Requests never read rows of slots
/// that come from another group or have moved to one, because every command and every query first
/// checks whether the group owns the slot.
struct SlotRows {
    let entry: OpenEntry

    // MARK: Erasing

    /// Erases the next rows of slots. Returns where to continue, or nil if no row is left.
    ///
    /// Each section without traces is erased as one range. The rows of other sections are erased
    /// one by one, with their traces. Each command begins where the last one ended, so it doesn't
    /// scan deleted rows.
    func erase(_ slots: SlotRange, from place: SlotErasure) throws(StoreError) -> SlotErasure? {
        var place = place
        var budget = CatalogLimits.rowsErasedPerCommand
        while true {
            let section = place.section
            let whole = section.keys(of: slots)
            let range = KeyRange(start: place.next ?? whole.start, end: whole.end)
            let cursor = self.entry.view.scan(section.family, range)
            if section.leavesTraces {
                while let pair = try cursor.next() {
                    guard budget > 0 else {
                        return SlotErasure(section: section, next: pair.key)
                    }
                    budget -= 1
                    let row = SlotRowName(section: section, key: pair.key)
                    try self.eraseTraces(of: row, pair.value)
                    self.entry.delete(section.family, pair.key)
                }
            } else if try cursor.next() != nil {
                self.entry.delete(section.family, in: range)
            }
            guard let next = section.next else { return nil }
            place = SlotErasure(section: next, next: nil)
        }
    }

    private func eraseTraces(of row: SlotRowName) throws(StoreError) {
        guard row.section.leavesTraces else { return }
        guard let value = try self.entry.view.value(of: row) else { return }
        try self.eraseTraces(of: row, value)
    }

    private func eraseTraces(of row: SlotRowName, _ value: [UInt8]) throws(StoreError) {
        let traces = try self.traces(of: row, value)
        for key in traces.index { self.entry.delete(CatalogFamilies.rows, key) }
        if let secret = traces.secret { try self.entry.secrets.count(secret, isAdded: false) }
        try self.entry.chunks.countRepairs(traces.repairs, isAdded: false)
        self.forgetCached(row)
    }

    private func forgetCached(_ row: SlotRowName) {
        if row.section == SlotSection(of: BucketRows.self) { self.entry.forgetCachedBuckets() }
    }

    private func traces(of row: SlotRowName, _ value: [UInt8]) throws(StoreError) -> SlotRowTraces {
        do throws(FormatError) { return try row.section.traces(of: row.key, value) } catch {
            throw .corrupt("row \(Hex.encode(row.key)) cannot be read: \(error)")
        }
    }

    // MARK: Changing

    /// Writes a row of a slot that the group owns, together with its traces. Nil deletes the row.
    func set(
        _ kind: any SlotRowKind.Type, _ key: [UInt8], to value: [UInt8]?
    ) throws(StoreError) {
        let row = SlotRowName(section: SlotSection(of: kind), key: key)
        let traces: SlotRowTraces?
        if let value { traces = try self.traces(ofNew: row, value) } else { traces = nil }
        try self.replace(ImportedRow(name: row, value: value), traces)
    }

    /// Writes a row whose key no row has had before, so that nothing must be read.
    func add(
        _ kind: any SlotRowKind.Type, _ key: [UInt8], _ value: [UInt8]
    ) throws(StoreError) {
        let row = SlotRowName(section: SlotSection(of: kind), key: key)
        try self.write(row, value, try self.traces(ofNew: row, value))
    }

    private func traces(
        ofNew row: SlotRowName, _ value: [UInt8]
    ) throws(StoreError) -> SlotRowTraces {
        do throws(FormatError) { return try row.section.traces(of: row.key, value) } catch {
            throw self.entry.abort(with: .refused(.invalidRow))
        }
    }

    // MARK: Taking

    /// Replaces a row by the one that another group sent. Nil deletes the row.
    func replace(
        _ row: ImportedRow, _ traces: SlotRowTraces?
    ) throws(StoreError) {
        try self.eraseTraces(of: row.name)
        guard let value = row.value, let traces else {
            self.entry.delete(row.name.section.family, row.name.key)
            return
        }
        try self.write(row.name, try self.translated(value, of: row.name), traces)
    }

    private func write(
        _ row: SlotRowName, _ value: [UInt8], _ traces: SlotRowTraces
    ) throws(StoreError) {
        self.entry.put(row.section.family, row.key, value)
        for key in traces.index { self.entry.put(CatalogFamilies.rows, key, []) }
        if let secret = traces.secret { try self.entry.secrets.count(secret, isAdded: true) }
        try self.entry.chunks.countRepairs(traces.repairs, isAdded: true)
        self.forgetCached(row)
    }

    /// The value as this group stores it. Log indices of the old group have no meaning here, so
    /// they are replaced. Then no earlier audit of this group corrects the chunk, and this group
    /// asks again for the copies that the old group had asked for.
    private func translated(
        _ value: [UInt8], of row: SlotRowName
    ) throws(StoreError) -> [UInt8] {
        guard row.section == SlotSection(of: ChunkRows.self) else { return value }
        var chunk: ChunkRow = try CatalogView.decode(value, of: row.section.family, row.key)
        chunk.corrected = self.entry.position.index
        chunk.repair?.toldAt = self.entry.position.index
        return chunk.row
    }

    /// Whether the group can count secrets under all these keys.
    func canCount(_ secrets: [[UInt8]]) throws(StoreError) -> Bool {
        guard !secrets.isEmpty else { return true }
        var keys = Set(try self.entry.view.masterKeys().secrets.map(\.key))
        for secret in secrets {
            if let key = WrappedSecret.masterKey(of: secret) { keys.insert(key) }
        }
        return keys.count <= CatalogLimits.masterKeys
    }

    func setImport(_ taken: SlotImport) {
        self.entry.put(CatalogFamilies.rows, CatalogKeys.slotImport(taken.slots), taken.row)
    }
}
