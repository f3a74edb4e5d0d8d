import OrderedStorage
import Placement
import Primitives
import Wire

extension CatalogView {
    /// Returns the row of a chunk, given its name or that of any of its fragments.
    public func chunk(_ name: ChunkName, in slot: Slot) throws(StoreError) -> ChunkRow? {
        try self.get(Tables.chunks[ChunkKey(slot: slot, name: name.whole)])
    }

    func chunk(_ key: ChunkKey) throws(StoreError) -> ChunkRow? {
        try self.chunk(key.name, in: key.slot)
    }

    // MARK: Deletion

    /// Returns one page of the chunks that a node must delete.
    public func deletions(_ list: DeletionsQuery) throws(StoreError) -> DeletionPage {
        let after = list.after.map { (list.node, $0) }
        let cursor = self.scan(Tables.deletions.prefix(list.node).after(after))
        let chunks = try PageBudget(max(1, list.limit), in: self).page(of: cursor) {
            (row) throws(StoreError) -> (ChunkKey?, ChunkKey) in
            let key = try row.fields().1
            // If the slot has moved, its new owner instructs the node.
            return (try self.owns(key.slot) ? key : nil, key)
        }
        return DeletionPage(chunks: chunks, hasPendingCopies: try self.hasPendingCopies(list.node))
    }

    func state(of key: ChunkKey) throws(StoreError) -> ChunkState {
        guard try self.owns(key.slot) else { return .slotNotOwned }
        return try self.chunk(key.name, in: key.slot).map { .present($0) } ?? .absent
    }

    /// Returns up to `limit` of the oldest chunks that entered a queue by `time`. Skips slots that
    /// the group doesn't own.
    public func oldest(
        in queue: ChunkQueue, from start: Timestamp? = nil, through time: Timestamp, limit: Int
    ) throws(StoreError) -> [ChunkKey] {
        let cursor = self.scan(Tables.chunkQueues.prefix(queue))
        if let start { cursor.seek(Tables.chunkQueues.prefix(queue, start)) }
        var chunks: [ChunkKey] = []
        while chunks.count < limit, let (_, since, key) = try cursor.next()?.fields() {
            guard since <= time else { break }
            if try self.owns(key.slot) { chunks.append(key) }
        }
        return chunks
    }

    // MARK: Repair

    public func repairLedger() throws(StoreError) -> RepairLedger {
        try self.get(Tables.repairLedger.key) ?? RepairLedger()
    }

    func hasPendingCopies(_ node: NodeID) throws(StoreError) -> Bool {
        try self.contains(Tables.pendingCopies.prefix(node))
    }

    func pendingCopies(_ list: PendingCopiesQuery) throws(StoreError) -> PendingCopyPage {
        let asOf = try self.applied()?.index ?? .zero
        let after = list.after.map { (list.node, $0.rawPriority, $0.key) }
        let cursor = self.scan(Tables.pendingCopies.prefix(list.node).after(after))
        let copies = try PageBudget(max(1, list.limit), in: self).page(of: cursor) {
            (pair) throws(StoreError) -> (PendingCopy?, PendingCopyCursor) in
            let (_, priority, key) = try pair.fields()
            let place = PendingCopyCursor(CopyPriority(rawValue: priority), key: key)
            // If the slot has moved, its new owner instructs the node.
            guard try self.owns(place.key.slot),
                let row = try self.chunk(place.key.name, in: place.key.slot)
            else { return (nil, place) }
            // Rotate the sources by chunk, to spread the load over all holders.
            let record = row[key.name.fragment]
            let turn = Int(key.name.low % UInt64(max(1, record.holders.count)))
            let others = record.pendingCopies.filter { $0 != list.node }
            let copy = PendingCopy(
                key: key, sealedLength: row.sealedLength,
                sources: record.holders[turn...] + record.holders[..<turn] + others,
                heldUntil: record.formerHolders.first { $0.node == list.node }?.until,
                checksum: row.checksum, coded: row.fragments.isEmpty ? nil : row)
            return (copy, place)
        }
        return PendingCopyPage(asOf: asOf, copies: copies)
    }

    /// Returns the chunks that follow `last`, ordered by slot and name hash. Reads at most `limit`
    /// rows.
    public func chunkRows(after last: ChunkKey?, limit: Int) throws(StoreError) -> ChunkRowPage {
        let cursor = self.scan(Tables.chunks.all.after(last))
        var page = ChunkRowPage()
        for _ in 0..<limit {
            guard let pair = try cursor.next() else {
                page.next = nil
                return page
            }
            let key = try pair.fields()
            page.next = key
            if try self.owns(key.slot) { page.items.append((key, try pair.value())) }
        }
        return page
    }

    func holdings(_ list: HoldingsQuery) throws(StoreError) -> HoldingsPage {
        let page = try self.chunkRows(
            after: list.after, limit: min(max(1, list.limit), CatalogLimits.chunksPerSweep))
        var held: [ChunkKey] = []
        for (key, row) in page where row.isLive {
            // A negative margin means that the chunk can't be read. A former holder, whose copy
            // stopped counting only because it was unreachable, may then have the missing data.
            let records = row.records.filter {
                $0.holders.contains(list.node)
                    || row.margin < 0 && $0.formerHolders.contains { $0.node == list.node }
            }
            // A page ends between chunks, since its cursor names a whole chunk and no fragment.
            guard held.count + records.count <= CatalogLimits.chunksPerSweep else {
                return Page(held, next: held.last?.with(nil))
            }
            held += records.map { key.with($0.fragment) }
        }
        return Page(held, next: page.next)
    }

    /// Returns whether a backup forbids the deletion of chunks.
    public func isDeletionSuspended(by clock: GroupClock) throws(StoreError) -> Bool {
        try self.backupHold().map { !clock.hasEnded($0.lifespan) } ?? false
    }

    /// Returns the record of the last backup, or `nil` if there has been none.
    public func backupStatus() throws(StoreError) -> BackupStatus? {
        try self.get(Tables.backupStatus.key)
    }
}
