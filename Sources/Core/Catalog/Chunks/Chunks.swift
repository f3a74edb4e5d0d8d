internal import OrderedStorage
internal import Placement
package import Primitives
internal import Wire

/// The rows of chunks. They count the references of manifests, and other rows are derived from
/// them.
struct Chunks {
    let entry: OpenEntry

    /// The first chunk that the command must not name, or nil. The chunk is condemned or deleted,
    /// or is shared and has no row, or was sealed so long ago that its row may have been forgotten.
    /// Must be called before anything is written.
    func condemnedChunk(
        in content: ObjectContent, of slot: Slot
    ) throws(StoreError) -> ChunkName? {
        guard case .chunks(let chunks) = content.manifest else { return nil }
        let mayBeNew = self.isRecent(content.oldestSealed)
        var shared = content.deduplication.shared[...]
        for (place, chunk) in chunks.enumerated() {
            let isShared = shared.first.map { Int($0) == place } ?? false
            if isShared { shared.removeFirst() }
            guard let row = try self.entry.view.chunk(chunk.name, in: slot) else {
                if isShared || !mayBeNew { return chunk.name }
                continue
            }
            switch row.life {
            case .referenced, .unreferenced:
                // With another length it is not the chunk that the edge found.
                if isShared, row.sealedLength != chunk.sealedLength { return chunk.name }
            case .condemned, .authorised, .deleted: return chunk.name
            }
        }
        return nil
    }

    /// Whether a chunk that was sealed then can't have been deleted and forgotten since. This
    /// compares times, because the difference of two times from outside can overflow.
    private func isRecent(_ sealed: Timestamp?) -> Bool {
        guard let sealed else { return false }
        return sealed > self.entry.now + (.zero - CatalogLimits.newChunkLifetime)
    }

    /// Adds a reference to each chunk. Later uploads can find chunks with a fingerprint by their
    /// content.
    func retain(_ content: ObjectContent, in slot: Slot) throws(StoreError) {
        guard case .chunks(let chunks) = content.manifest else { return }
        var entries = content.deduplication.entries[...]
        for (place, chunk) in chunks.enumerated() {
            var fingerprint: ChunkFingerprint?
            if let entry = entries.first, Int(entry.position) == place {
                fingerprint = entry.fingerprint
                entries.removeFirst()
            }
            try self.retain(chunk, in: slot, placedBy: content.placedBy, fingerprint)
        }
    }

    /// Adds a reference. The first one creates the row.
    private func retain(
        _ chunk: ChunkReference, in slot: Slot, placedBy layout: LayoutVersion,
        _ fingerprint: ChunkFingerprint?
    ) throws(StoreError) {
        let key = ChunkKey(slot: slot, name: chunk.name)
        guard let before = try self.entry.view.chunk(chunk.name, in: slot) else {
            var row = ChunkRow(
                life: .referenced(1), sealedLength: chunk.sealedLength,
                holders: Set(chunk.holders).sorted())
            // The walk that compares all chunks with the group's layout may have passed this
            // chunk's key.
            let followed = try self.entry.repairLedger().layout
            if layout == .none || layout < followed {
                var repair = ChunkRepair(since: self.entry.now)
                repair.isUnplaced = true
                row.repair = repair
            }
            self.enterFingerprint(fingerprint, of: chunk, in: slot, &row)
            return try self.setRow(of: key, to: row, from: nil)
        }
        var row = before
        switch row.life {
        case .referenced(let count): row.life = .referenced(count + 1)
        case .unreferenced: row.life = .referenced(1)
        case .condemned, .authorised, .deleted:
            brokenInvariant("a command that names condemned chunk \(key) is refused before")
        }
        self.enterFingerprint(fingerprint, of: chunk, in: slot, &row)
        try self.setRow(of: key, to: row, from: before)
    }

    private func enterFingerprint(
        _ fingerprint: ChunkFingerprint?, of chunk: ChunkReference, in slot: Slot,
        _ row: inout ChunkRow
    ) {
        guard let fingerprint, row.fingerprint == nil else { return }
        row.fingerprint = fingerprint
        self.entry.put(
            CatalogFamilies.rows, CatalogKeys.fingerprint(fingerprint, in: slot), chunk.row)
    }

    /// Removes the chunk from the index by content. This is required before it is condemned.
    func removeFingerprint(of key: ChunkKey, _ row: inout ChunkRow) throws(StoreError) {
        guard let fingerprint = row.fingerprint else { return }
        row.fingerprint = nil
        let place = CatalogKeys.fingerprint(fingerprint, in: key.slot)
        // Another chunk with the same bytes may have taken its place.
        let found = try self.entry.view.row(CatalogFamilies.rows, place, as: ChunkReference.self)
        if found?.name == key.name { self.entry.delete(CatalogFamilies.rows, place) }
    }

    /// Removes a reference. A chunk that loses its last one waits to be condemned.
    ///
    /// Does nothing if the chunk has no references: a wrong count must not stop all voters of a
    /// group at the same entry, and again at each replay. The reference audit finds such counts and
    /// corrects them.
    func release(_ chunk: ChunkReference, in slot: Slot) throws(StoreError) {
        let key = ChunkKey(slot: slot, name: chunk.name)
        guard let before = try self.entry.view.chunk(chunk.name, in: slot), before.references > 0
        else { return }
        var row = before
        self.setReferences(to: before.references - 1, &row)
        try self.setRow(of: key, to: row, from: before)
    }

    /// Sets the count of references in the row of a living chunk.
    func setReferences(to count: UInt64, _ row: inout ChunkRow) {
        row.life =
            count > 0
            ? .referenced(count)
            : .unreferenced(.init(index: self.entry.position.index, time: self.entry.now))
    }

    /// Writes or deletes a chunk's row, and updates what is derived from it: the queues, the
    /// instructions for nodes, and the ledger.
    func setRow(of key: ChunkKey, to row: ChunkRow?, from before: ChunkRow?) throws(StoreError) {
        let (entry, rows) = (self.entry, CatalogFamilies.rows)
        let place = CatalogKeys.chunk(key.name, in: key.slot)
        if let row { entry.put(rows, place, row.row) } else { entry.delete(rows, place) }
        let (old, new) = (before?.traces(of: key) ?? [], row?.traces(of: key) ?? [])
        for trace in old where !new.contains(trace) { entry.delete(rows, trace) }
        for trace in new where !old.contains(trace) { entry.put(rows, trace, []) }
        try self.countRepairs(before.map { RepairCount($0) } ?? RepairCount(), isAdded: false)
        try self.countRepairs(row.map { RepairCount($0) } ?? RepairCount(), isAdded: true)
    }

    /// The verdict on each chunk of a command, in its order. The group decides only on chunks whose slot
    /// it owns.
    func decide(
        _ chunks: [ChunkKey],
        _ verdict: (_ position: Int, ChunkKey) throws(StoreError) -> ChunkVerdict
    ) throws(StoreError) -> [ChunkVerdict] {
        var verdicts: [ChunkVerdict] = []
        verdicts.reserveCapacity(chunks.count)
        for (position, key) in chunks.enumerated() {
            guard case .owned = try self.entry.ownership(of: key.slot) else {
                verdicts.append(.slotNotOwned)
                continue
            }
            verdicts.append(try verdict(position, key))
        }
        return verdicts
    }

    // The ledger.

    /// Adds the repairs that some chunks need to the ledger, or subtracts them.
    func countRepairs(_ count: RepairCount, isAdded: Bool) throws(StoreError) {
        guard count != RepairCount() else { return }
        var ledger = try self.entry.repairLedger()
        if isAdded { ledger.count += count } else { ledger.count -= count }
        self.entry.setRepairLedger(ledger)
    }

    /// Makes the leader compare all chunks with the layout. The group has adopted chunks that were
    /// compared with the layout of another group, or with none.
    func requestWalk() throws(StoreError) {
        var ledger = try self.entry.repairLedger()
        ledger.walkWantedFrom = self.entry.position.index
        self.entry.setRepairLedger(ledger)
    }

    /// Asks a node for proof of its copy.
    func requestProof(
        of key: ChunkKey, from node: NodeID, _ before: ChunkRow
    ) throws(StoreError) {
        var row = before
        row.holders.removeAll { $0 == node }
        var repair = before.repair ?? ChunkRepair(since: self.entry.now)
        repair.owing = (repair.owing + [node]).sorted()
        repair.toldAt = self.entry.position.index
        row.repair = repair
        try self.setRow(of: key, to: row, from: before)
    }
}

/// The outcome of a command that decides on each of its chunks.
package enum ChunkOutcome: CommandOutcome {
    /// The verdict on each chunk, in the order of the command.
    case chunks([ChunkVerdict])

    package var verdicts: [ChunkVerdict] {
        switch self {
        case .chunks(let verdicts): verdicts
        }
    }

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .chunks(let verdicts):
            writer.write(tag: 129) { $0.writeArray(verdicts) { $0.write($1.rawValue) } }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        guard try reader.read(UInt8.self) == 129 else { throw reader.unknownOutcome }
        self = .chunks(try reader.readVerdicts())
    }
}
