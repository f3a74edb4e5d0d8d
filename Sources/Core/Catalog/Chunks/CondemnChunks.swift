package import OrderedStorage
package import Primitives
internal import Wire

/// Condemns chunks that no manifest names: no command may name them any more, and they can be deleted.
package struct CondemnChunks: Command {
    package static let rules = CommandRules(
        tag: 128, scope: .dataGroups, proposer: nil, mayRepeat: true)

    /// The store that proposes this, because it holds copies that no row names. An upload that was never
    /// committed leaves such copies, and so does a copy that arrives after a deletion or a repair. The
    /// group later asks the store to delete them, or to prove a copy that is the chunk's only one. Nil if
    /// the leader proposes this for chunks without references.
    package let holder: NodeID?
    /// At most `CatalogLimits.chunksPerSweep`.
    package let chunks: [ChunkKey]

    package init(holder: NodeID? = nil, chunks: [ChunkKey]) {
        self.holder = holder
        self.chunks = chunks
    }

    package typealias Outcome = ChunkOutcome

    /// A store condemns only its own copies.
    package var proposer: CommandProposer { self.holder.map { .node($0) } ?? .leader }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .chunks(
            try entry.chunks.decide(self.chunks) { (_, key) throws(StoreError) in
                guard let holder = self.holder else { return try self.condemn(key, in: entry) }
                return try self.condemn(key, heldBy: holder, in: entry)
            })
    }

    /// Condemns a chunk whose last reference was removed.
    private func condemn(_ key: ChunkKey, in entry: OpenEntry) throws(StoreError) -> ChunkVerdict {
        guard let before = try entry.view.chunk(key.name, in: key.slot) else { return .absent }
        switch before.life {
        case .referenced: return .referenced
        case .unreferenced(let since):
            var row = before
            try entry.chunks.removeFingerprint(of: key, &row)
            row.life = .condemned(since)
            try entry.chunks.setRow(of: key, to: row, from: before)
            return .done
        case .condemned, .authorised, .deleted: return .done
        }
    }

    /// Condemns a chunk that has no row. If the chunk is condemned or deleted already, the store
    /// will be told to delete its copy too.
    private func condemn(
        _ key: ChunkKey, heldBy holder: NodeID, in entry: OpenEntry
    ) throws(StoreError) -> ChunkVerdict {
        guard let before = try entry.view.chunk(key.name, in: key.slot) else {
            return try self.condemnUnknown(key, heldBy: holder, in: entry)
        }
        var row = before
        switch before.life {
        case .referenced, .unreferenced:
            return try self.addHolder(holder, ofLiving: key, before, in: entry)
        case .condemned:
            guard !row.nodes.contains(holder) else { return .done }
            guard row.nodes.count < CatalogLimits.nodesPerChunk else { return .limitReached }
            row.holders = (row.holders + [holder]).sorted()
        case .authorised(let holders):
            guard !holders.contains(holder) else { return .done }
            guard holders.count < CatalogLimits.holdersPerChunk else { return .limitReached }
            row.life = .authorised((holders + [holder]).sorted())
        // No command can name the chunk any more, so this copy is deleted like the others.
        case .deleted: row.life = .authorised([holder])
        }
        try entry.chunks.setRow(of: key, to: row, from: before)
        return .done
    }

    /// A missing row proves that no manifest names the chunk. The owner of a slot has all of its
    /// rows, because it adopts the slot only after it has imported them.
    private func condemnUnknown(
        _ key: ChunkKey, heldBy holder: NodeID, in entry: OpenEntry
    ) throws(StoreError) -> ChunkVerdict {
        let since = ChunkLife.Unreferenced(index: entry.position.index, time: entry.now)
        let row = ChunkRow(life: .condemned(since), sealedLength: 0, holders: [holder])
        try entry.chunks.setRow(of: key, to: row, from: nil)
        return .done
    }

    /// A store has a copy of a living chunk, and no row names that copy. If the chunk has all its
    /// copies, the group tells the store to delete this one. If no other copy is proven, the group
    /// asks the store to prove this one.
    private func addHolder(
        _ holder: NodeID, ofLiving key: ChunkKey, _ before: ChunkRow, in entry: OpenEntry
    ) throws(StoreError) -> ChunkVerdict {
        let isRescue = before.holders.isEmpty && before.repair != nil
        let isSettled = !before.holders.isEmpty && before.repair == nil
        guard !before.nodes.contains(holder), isRescue || isSettled else {
            return before.references > 0 ? .referenced : .unreferenced
        }
        guard before.nodes.count < CatalogLimits.nodesPerChunk else { return .limitReached }
        if isRescue {
            try entry.chunks.requestProof(of: key, from: holder, before)
        } else {
            var repair = ChunkRepair(since: entry.now)
            repair.leaving = [holder]
            repair.toldAt = entry.position.index
            var row = before
            row.repair = repair
            try entry.chunks.setRow(of: key, to: row, from: before)
        }
        return .done
    }
}

extension CondemnChunks: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptional(self.holder) { $0.write($1.rawValue) }
        writer.writeMessages(self.chunks)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let holder = try reader.readOptional { (reader) throws(FormatError) in
            NodeID(try reader.read())
        }
        self.init(holder: holder, chunks: try reader.readChunkKeys())
    }
}
