import OrderedStorage
import Placement
import Primitives
import Wire

/// Updates chunk rows, with their reference counts and index entries.
struct Chunks {
    let entry: OpenEntry

    /// Returns the first chunk that a command must not reference, if any: one that is no longer
    /// live, a shared one that lacks a row or copies, one so old that its tombstone may have been
    /// purged, or a new one that breaks the `HolderRule`. Call it before writing anything.
    func markedChunk(in content: ObjectContent, of slot: Slot) throws(StoreError) -> ChunkName? {
        guard case .chunks(let chunks) = content.manifest else { return nil }
        let mayBeNew = self.isRecent(content.oldestSealed)
        var shared = content.deduplication.shared[...]
        for (place, chunk) in chunks.enumerated() {
            let isShared = shared.first.map { Int($0) == place } ?? false
            if isShared { shared.removeFirst() }
            guard let row = try self.entry.view.chunk(chunk.name, in: slot) else {
                if isShared || !mayBeNew { return chunk.name }
                let rule = try self.entry.repairLedger().holderRule
                if !rule.accepts(chunk.holders, placedBy: content.placedBy) { return chunk.name }
                continue
            }
            switch row.lifecycle {
            case .referenced, .unreferenced:
                // A difference means that this isn't the chunk that the edge found.
                if isShared, row.sealedLength != chunk.sealedLength { return chunk.name }
                if isShared, try self.lacksCopies(row) { return chunk.name }
                if row.checksum != chunk.checksum { return chunk.name }
            case .markedForDeletion, .authorized, .deleted: return chunk.name
            }
        }
        return nil
    }

    /// Returns whether a chunk sealed at this time is too young to have been deleted and forgotten.
    private func isRecent(_ sealed: Timestamp?) -> Bool {
        guard let sealed else { return false }
        let (entry, limit) = (self.entry, CatalogLimits.newChunkLifetime)
        // Edges stamp by cluster time, even while the log ignores it.
        if limit * -1 < entry.reading.date - sealed, entry.reading.date - sealed < limit {
            return true
        }
        // A date from a jump that was undone says nothing about the chunk's age.
        let isUndone = entry.now + limit <= sealed && sealed < entry.clock.undone + limit
        return entry.now - sealed < limit && !isUndone
    }

    /// Adds a reference to each chunk.
    func retain(_ content: ObjectContent, in slot: Slot) throws(StoreError) {
        guard case .chunks(let chunks) = content.manifest else { return }
        for chunk in chunks { try self.retain(chunk, in: slot, placedBy: content.placedBy) }
    }

    /// Adds a reference. The first one creates the row.
    private func retain(
        _ chunk: ChunkReference, in slot: Slot, placedBy layout: LayoutVersion
    ) throws(StoreError) {
        let key = ChunkKey(slot: slot, name: chunk.name)
        guard let before = try self.entry.view.chunk(chunk.name, in: slot) else {
            let ledger = try self.entry.repairLedger()
            invariant(
                ledger.holderRule.accepts(chunk.holders, placedBy: layout),
                "a command calls markedChunk before it records a chunk")
            var row = ChunkRow(
                lifecycle: .referenced(1), sealedLength: chunk.sealedLength,
                checksum: chunk.checksum,
                holders: Set(chunk.holders).sorted())
            // The leader's placement scan may already have passed this chunk's key.
            if layout == .none || layout < ledger.layout {
                row.repair = ChunkRepair(since: self.entry.now, isUnplaced: true)
            }
            try self.setRow(of: key, to: row, from: nil)
            return
        }
        var row = before
        switch row.lifecycle {
        case .referenced(let count): row.lifecycle = .referenced(count + 1)
        case .unreferenced: row.lifecycle = .referenced(1)
        case .markedForDeletion, .authorized, .deleted:
            brokenInvariant("chunk \(key) was referenced after it was marked for deletion")
        }
        try self.setRow(of: key, to: row, from: before)
    }

    /// Removes the chunk from the MAC index. This must precede marking it for deletion.
    func removeMAC(of key: ChunkKey, _ row: inout ChunkRow) throws(StoreError) {
        guard let mac = row.mac else { return }
        row.mac = nil
        let place = Tables.chunksByMAC[key.slot, mac.bytes]
        // Another chunk with the same content may have replaced it in the index.
        let found = try self.entry.view.get(place)
        if found?.name == key.name { self.entry.delete(place) }
    }

    /// Removes a reference. A chunk that loses its last one is queued to be marked for deletion.
    ///
    /// Does nothing if the count is already zero: a wrong count must not crash the leader. The
    /// reference recount finds and corrects such counts.
    func release(_ chunk: ChunkReference, in slot: Slot) throws(StoreError) {
        let key = ChunkKey(slot: slot, name: chunk.name)
        guard let before = try self.entry.view.chunk(chunk.name, in: slot), before.references > 0
        else { return }
        var row = before
        let left = PlantedBug.deleteReferencedChunk.isPlanted ? 0 : before.references - 1
        self.setReferences(to: left, &row)
        try self.setRow(of: key, to: row, from: before)
    }

    /// Sets the reference count in a live chunk's row.
    func setReferences(to count: UInt64, _ row: inout ChunkRow) {
        row.lifecycle =
            count > 0
            ? .referenced(count)
            : .unreferenced(.init(index: self.entry.index, time: self.entry.now))
    }

    /// Writes or deletes a chunk's row, and updates its index entries and the repair ledger.
    ///
    /// - Parameters:
    ///   - key: The chunk, or any of its fragments.
    ///   - lost: The nodes whose records the command reports as lost or damaged.
    /// - Returns: `.done`, or why the row's copies may not change in this way.
    @discardableResult
    func setRow(
        of key: ChunkKey, to row: ChunkRow?, from before: ChunkRow?, lost: [NodeID] = []
    ) throws(StoreError) -> ChunkVerdict {
        guard row != before else { return .done }
        if let row, let before, !row.maySucceed(before, lost: lost) { return .unsafe }
        let key = key.with(nil)
        self.entry.put(Tables.chunks[key], row)
        self.entry.replace(before?.indexKeys(of: key) ?? [], with: row?.indexKeys(of: key) ?? [])
        try self.countRepairs(before.map { RepairCount($0) } ?? RepairCount(), isAdded: false)
        try self.countRepairs(row.map { RepairCount($0) } ?? RepairCount(), isAdded: true)
        return .done
    }

    /// Returns a verdict for each chunk, in order. `verdict` is called only for chunks in slots
    /// that the group owns.
    func decide(
        _ chunks: [ChunkKey],
        _ verdict: (_ position: Int, ChunkKey) throws(StoreError) -> ChunkVerdict
    ) throws(StoreError) -> [ChunkVerdict] {
        try chunks.enumerated().map { (position, key) throws(StoreError) in
            guard case .owned = try self.entry.ownership(of: key.slot) else { return .slotNotOwned }
            return try verdict(position, key)
        }
    }

    // The ledger.

    /// Adds repair counts to the ledger, or subtracts them.
    func countRepairs(_ count: RepairCount, isAdded: Bool) throws(StoreError) {
        guard count != RepairCount() else { return }
        var ledger = try self.entry.repairLedger()
        if isAdded { ledger.count += count } else { ledger.count -= count }
        self.entry.setRepairLedger(ledger)
    }

    /// Applies a rule to all later commits, as far as it is newer than the group's.
    func enforce(_ rule: HolderRule) throws(StoreError) {
        var ledger = try self.entry.repairLedger()
        ledger.holderRule = ledger.holderRule.merging(rule)
        self.entry.setRepairLedger(ledger)
    }

    /// Makes the leader check all chunks against the layout. Adopted chunks were checked against
    /// another group's layout, or against none.
    func requestScan() throws(StoreError) {
        var ledger = try self.entry.repairLedger()
        ledger.scanNeededFrom = self.entry.index
        self.entry.setRepairLedger(ledger)
    }
}

/// The outcome of a command that handles each of its chunks separately.
@Wire public enum ChunkOutcome: CommandOutcome {
    /// One verdict per chunk, in the command's order.
    @Tag(129) @Limit(CatalogLimits.chunksPerSweep) case chunks([ChunkVerdict])

    public var verdicts: [ChunkVerdict] {
        switch self {
        case .chunks(let verdicts): verdicts
        }
    }
}
