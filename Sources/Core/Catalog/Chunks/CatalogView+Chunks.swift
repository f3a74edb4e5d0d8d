package import OrderedStorage
package import Primitives
internal import Wire

extension CatalogView {
    // MARK: Deletion

    package func deletions(_ list: ListDeletions) throws(StoreError) -> DeletionPage {
        let cursor = self.scan(
            CatalogFamilies.rows, CatalogKeys.deletions(of: list.node, after: list.after))
        var chunks: [ChunkKey] = []
        var last: ChunkKey?
        let owesCopies = try self.owesCopies(list.node)
        for _ in 0..<min(max(1, list.limit), CatalogLimits.chunksPerSweep) {
            guard let pair = try cursor.next() else {
                return DeletionPage(chunks: chunks, next: nil, owesCopies: owesCopies)
            }
            let key = try Self.read(pair.key, "deletion") { (key) throws(FormatError) in
                try CatalogKeys.chunk(ofDeletion: key)
            }
            last = key
            // If the slot has moved to another group, that group tells the node to delete the
            // chunk.
            if case .owned = try self.ownership(of: key.slot) { chunks.append(key) }
        }
        return DeletionPage(chunks: chunks, next: last, owesCopies: owesCopies)
    }

    func state(of key: ChunkKey) throws(StoreError) -> ChunkState {
        guard case .owned = try self.ownership(of: key.slot) else { return .slotNotOwned }
        return try self.chunk(key.name, in: key.slot).map { .present($0) } ?? .absent
    }

    /// The chunks that have waited longest in a queue, at most `limit`. Leaves out chunks that came
    /// later than `time`, and those whose slots the group doesn't own.
    package func oldest(
        in queue: ChunkQueue, through time: Timestamp, limit: Int
    ) throws(StoreError) -> [ChunkKey] {
        let cursor = self.scan(CatalogFamilies.rows, CatalogKeys.queue(queue))
        var chunks: [ChunkKey] = []
        while chunks.count < limit, let pair = try cursor.next() {
            let (key, since) = try Self.read(pair.key, "queue") { (key) throws(FormatError) in
                try CatalogKeys.queued(ofKey: key)
            }
            guard since <= time else { break }
            if case .owned = try self.ownership(of: key.slot) { chunks.append(key) }
        }
        return chunks
    }

    static func read<Value>(
        _ key: [UInt8], _ kind: String, _ body: ([UInt8]) throws(FormatError) -> Value
    ) throws(StoreError) -> Value {
        do throws(FormatError) {
            return try body(key)
        } catch {
            throw .corrupt("rows \(Hex.encode(key)) is no \(kind): \(error)")
        }
    }

    // MARK: Repair

    package func repairLedger() throws(StoreError) -> RepairLedger {
        try self.row(CatalogFamilies.rows, CatalogKeys.repairLedger) ?? RepairLedger()
    }

    /// The log time when the oldest repair of a chunk that lacks copies began. Nil if no chunk
    /// lacks any.
    package func lackingSince() throws(StoreError) -> Timestamp? {
        let cursor = self.scan(CatalogFamilies.rows, CatalogKeys.queue(.lacking))
        guard let pair = try cursor.next() else { return nil }
        return try Self.read(pair.key, "queue") { (key) throws(FormatError) in
            try CatalogKeys.queued(ofKey: key)
        }.1
    }

    func owesCopies(_ node: NodeID) throws(StoreError) -> Bool {
        let cursor = self.scan(
            CatalogFamilies.rows, CatalogKeys.owedCopies(of: node, after: nil))
        return try cursor.next() != nil
    }

    func owedCopies(_ list: ListOwedCopies) throws(StoreError) -> OwedCopyPage {
        let asOf = try self.applied()?.index ?? .zero
        let cursor = self.scan(
            CatalogFamilies.rows, CatalogKeys.owedCopies(of: list.node, after: list.after))
        var copies: [OwedCopy] = []
        var last: OwedPlace?
        for _ in 0..<min(max(1, list.limit), CatalogLimits.chunksPerSweep) {
            guard let pair = try cursor.next() else {
                return OwedCopyPage(asOf: asOf, copies: copies, next: nil)
            }
            let place = try Self.read(pair.key, "owed copy") { (key) throws(FormatError) in
                try CatalogKeys.owedPlace(ofKey: key)
            }
            last = place
            // If the slot has moved to another group, that group tells the node to make the copy.
            guard case .owned = try self.ownership(of: place.key.slot),
                let row = try self.chunk(place.key.name, in: place.key.slot)
            else { continue }
            // Each holder comes first for some chunks, so that all holders share the work.
            let turn = Int(place.key.name.counter % UInt64(max(1, row.holders.count)))
            let others = (row.repair?.owing ?? []).filter { $0 != list.node }
            copies.append(
                OwedCopy(
                    key: place.key, sealedLength: row.sealedLength,
                    sources: row.holders[turn...] + row.holders[..<turn] + others))
        }
        return OwedCopyPage(asOf: asOf, copies: copies, next: last)
    }

    /// The chunks after `last`, ordered by slot and then by the hash of their names. Reads at most
    /// `limit` rows.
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
            let key = try Self.read(pair.key, "chunk") { (key) throws(FormatError) in
                try CatalogKeys.chunk(ofKey: key)
            }
            page.next = key
            guard case .owned = try self.ownership(of: key.slot) else { continue }
            page.rows.append(
                (key, try Self.decode(pair.value, of: CatalogFamilies.rows, pair.key)))
        }
        return page
    }

    func holdings(_ list: ListHoldings) throws(StoreError) -> HoldingsPage {
        let page = try self.chunkRows(
            after: list.after, limit: min(max(1, list.limit), CatalogLimits.chunksPerSweep))
        let held = page.rows.filter { $0.row.isLiving && $0.row.holders.contains(list.node) }
        return HoldingsPage(chunks: held.map(\.key), next: page.next)
    }
}
