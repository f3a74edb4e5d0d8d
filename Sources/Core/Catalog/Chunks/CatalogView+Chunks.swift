import OrderedStorage
import Primitives
import Wire

extension CatalogView {
    // MARK: Deletion

    /// Returns one page of the chunks that a node must delete.
    package func deletions(_ list: ListDeletions) throws(StoreError) -> DeletionPage {
        let cursor = self.scan(
            CatalogFamilies.rows, CatalogKeys.deletions(of: list.node, after: list.after))
        let chunks = try PageBudget(max(1, list.limit), in: self).page(of: cursor) {
            (row) throws(StoreError) -> (ChunkKey?, ChunkKey) in
            let key = try Self.parse(row.key, with: CatalogKeys.chunk(ofDeletion:))
            // If the slot has moved, its new owner instructs the node.
            return (try self.owns(key.slot) ? key : nil, key)
        }
        return DeletionPage(chunks: chunks, hasPendingCopies: try self.hasPendingCopies(list.node))
    }

    func state(of key: ChunkKey) throws(StoreError) -> ChunkState {
        guard case .owned = try self.ownership(of: key.slot) else { return .slotNotOwned }
        return try self.chunk(key.name, in: key.slot).map { .present($0) } ?? .absent
    }

    /// Returns up to `limit` of the oldest chunks that entered a queue by `time`. Skips slots that
    /// the group doesn't own.
    package func oldest(
        in queue: ChunkQueue, from start: Timestamp? = nil, through time: Timestamp, limit: Int
    ) throws(StoreError) -> [ChunkKey] {
        let cursor = self.scan(CatalogFamilies.rows, CatalogKeys.queue(queue))
        if let start {
            var writer = KeyWriter()
            writer.write(start.milliseconds)
            cursor.seek(CatalogKeys.queue(queue).start + writer.key)
        }
        var chunks: [ChunkKey] = []
        while chunks.count < limit, let pair = try cursor.next() {
            let (key, since) = try Self.parse(pair.key, with: CatalogKeys.queued(ofKey:))
            guard since <= time else { break }
            if case .owned = try self.ownership(of: key.slot) { chunks.append(key) }
        }
        return chunks
    }

    // MARK: Repair

    package func repairLedger() throws(StoreError) -> RepairLedger {
        try self.row(CatalogFamilies.rows, CatalogKeys.repairLedger) ?? RepairLedger()
    }

    /// Returns the log time at which the oldest repair of an under-replicated chunk began, or `nil`
    /// if there is none.
    package func underReplicatedSince() throws(StoreError) -> Timestamp? {
        let cursor = self.scan(CatalogFamilies.rows, CatalogKeys.queue(.underReplicated))
        guard let pair = try cursor.next() else { return nil }
        return try Self.parse(pair.key, with: CatalogKeys.queued(ofKey:)).1
    }

    func hasPendingCopies(_ node: NodeID) throws(StoreError) -> Bool {
        let cursor = self.scan(
            CatalogFamilies.rows, CatalogKeys.pendingCopies(of: node, after: nil))
        return try cursor.next() != nil
    }

    func pendingCopies(_ list: ListPendingCopies) throws(StoreError) -> PendingCopyPage {
        let asOf = try self.applied()?.index ?? .zero
        let cursor = self.scan(
            CatalogFamilies.rows, CatalogKeys.pendingCopies(of: list.node, after: list.after))
        let copies = try PageBudget(max(1, list.limit), in: self).page(of: cursor) {
            (pair) throws(StoreError) -> (PendingCopy?, PendingCopyCursor) in
            let place = try Self.parse(pair.key, with: CatalogKeys.pendingCopyCursor(ofKey:))
            // If the slot has moved, its new owner instructs the node.
            guard case .owned = try self.ownership(of: place.key.slot),
                let row = try self.chunk(place.key.name, in: place.key.slot)
            else { return (nil, place) }
            // Rotate the sources by chunk, to spread the load over all holders.
            let turn = Int(place.key.name.low % UInt64(max(1, row.holders.count)))
            let others = (row.repair?.pendingCopies ?? []).filter { $0 != list.node }
            let copy = PendingCopy(
                key: place.key, sealedLength: row.sealedLength,
                sources: row.holders[turn...] + row.holders[..<turn] + others)
            return (copy, place)
        }
        return PendingCopyPage(asOf: asOf, copies: copies)
    }

    /// Returns the chunks that follow `last`, ordered by slot and name hash. Reads at most `limit`
    /// rows.
    package func chunkRows(
        after last: ChunkKey?, limit: Int
    ) throws(StoreError) -> ChunkRowPage {
        let cursor = self.scan(CatalogFamilies.rows, CatalogKeys.chunks(after: last))
        var page = ChunkRowPage()
        for _ in 0..<limit {
            guard let pair = try cursor.next() else {
                page.next = nil
                return page
            }
            let key = try Self.parse(pair.key, with: CatalogKeys.chunk(ofKey:))
            page.next = key
            guard case .owned = try self.ownership(of: key.slot) else { continue }
            page.items.append(
                (key, try Self.decode(pair.value, of: CatalogFamilies.rows, pair.key)))
        }
        return page
    }

    func holdings(_ list: ListHoldings) throws(StoreError) -> HoldingsPage {
        let page = try self.chunkRows(
            after: list.after, limit: min(max(1, list.limit), CatalogLimits.chunksPerSweep))
        let held = page.filter { $0.row.isLive && $0.row.holders.contains(list.node) }
        return Page(held.map(\.key), next: page.next)
    }

    /// Returns the last lease, which may have expired.
    package func backupLease() throws(StoreError) -> BackupLease? {
        try self.row(CatalogFamilies.rows, BackupLease.key)
    }

    /// Returns whether a backup forbids the deletion of chunks.
    package func isDeletionSuspended(by clock: GroupClock) throws(StoreError) -> Bool {
        try self.backupLease().map { !clock.hasEnded($0.lifespan) } ?? false
    }

    /// Returns the record of the last backup, or `nil` if there has been none.
    package func backupStatus() throws(StoreError) -> BackupStatus? {
        try self.row(CatalogFamilies.rows, BackupStatus.key)
    }
}
