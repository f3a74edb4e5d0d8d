import OrderedStorage
import Primitives
import Wire

/// Marks unreferenced chunks for deletion, after which no command may reference them.
@Wire public struct MarkChunksForDeletion: Command {
    public static let rules = CommandRules(
        tag: 128, scope: .dataGroups, proposer: nil, isIdempotent: true)

    /// The store that reports stray copies, or `nil` if the leader marks unreferenced chunks.
    ///
    /// A stray copy is one that no row lists. It comes from an upload that was never committed, or
    /// from a write that arrived after a deletion or repair. The store is later instructed to
    /// delete it, or to verify it if it is the chunk's only copy.
    public private(set) var holder: NodeID?
    @Limit(CatalogLimits.chunksPerSweep) public let chunks: [ChunkKey]

    public typealias Outcome = ChunkOutcome

    /// A store may report only its own copies.
    public var proposer: CommandProposer { self.holder.map { .node($0) } ?? .leader }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .chunks(
            try entry.chunks.decide(self.chunks) { (_, key) throws(StoreError) in
                guard let holder = self.holder else { return try self.mark(key, in: entry) }
                return try self.mark(key, heldBy: holder, in: entry)
            })
    }

    /// Marks a chunk whose last reference was removed.
    private func mark(_ key: ChunkKey, in entry: OpenEntry) throws(StoreError) -> ChunkVerdict {
        guard let before = try entry.view.chunk(key.name, in: key.slot) else { return .absent }
        switch before.lifecycle {
        case .referenced: return .referenced
        case .unreferenced(let since):
            var row = before
            try entry.chunks.removeFingerprint(of: key, &row)
            row.lifecycle = .markedForDeletion(since)
            try entry.chunks.setRow(of: key, to: row, from: before)
            return .done
        case .markedForDeletion, .authorized, .deleted: return .done
        }
    }

    /// Handles a stray copy. A chunk without a row is marked. If the chunk is already marked or
    /// deleted, the store is added to the nodes that must delete it.
    private func mark(
        _ key: ChunkKey, heldBy holder: NodeID, in entry: OpenEntry
    ) throws(StoreError) -> ChunkVerdict {
        guard let before = try entry.view.chunk(key.name, in: key.slot) else {
            return try self.markOrphan(key, heldBy: holder, in: entry)
        }
        var row = before
        switch before.lifecycle {
        case .referenced, .unreferenced:
            return try self.addHolder(holder, ofLive: key, before, in: entry)
        case .markedForDeletion:
            guard !row.nodes.contains(holder) else { return .done }
            guard row.nodes.count < CatalogLimits.nodesPerChunk else { return .limitReached }
            row.holders = (row.holders + [holder]).sorted()
        case .authorized(let holders):
            guard !holders.contains(holder) else { return .done }
            guard holders.count < CatalogLimits.holdersPerChunk else { return .limitReached }
            row.lifecycle = .authorized((holders + [holder]).sorted())
        // No command can reference the chunk any more, so this copy is deleted like the others.
        case .deleted: row.lifecycle = .authorized([holder])
        }
        try entry.chunks.setRow(of: key, to: row, from: before)
        return .done
    }

    /// Marks a chunk without a row. No manifest can reference it, because a group adopts a slot
    /// only after importing all its rows.
    private func markOrphan(
        _ key: ChunkKey, heldBy holder: NodeID, in entry: OpenEntry
    ) throws(StoreError) -> ChunkVerdict {
        let since = ChunkLifecycle.Unreferenced(index: entry.index, time: entry.now)
        let row = ChunkRow(lifecycle: .markedForDeletion(since), sealedLength: 0, holders: [holder])
        try entry.chunks.setRow(of: key, to: row, from: nil)
        return .done
    }

    /// Handles a stray copy of a live chunk. The store must delete it if the chunk is fully
    /// replicated, and verify it if there is no verified copy.
    private func addHolder(
        _ holder: NodeID, ofLive key: ChunkKey, _ before: ChunkRow, in entry: OpenEntry
    ) throws(StoreError) -> ChunkVerdict {
        let isRescue = before.holders.isEmpty && before.repair != nil
        let isSettled = !before.holders.isEmpty && before.repair == nil
        guard !before.nodes.contains(holder), isRescue || isSettled else {
            return before.references > 0 ? .referenced : .unreferenced
        }
        guard before.nodes.count < CatalogLimits.nodesPerChunk else { return .limitReached }
        if isRescue {
            try entry.chunks.requestVerification(of: key, from: holder, before)
        } else {
            var repair = ChunkRepair(since: entry.now)
            repair.pendingDeletions = [holder]
            repair.instructedAt = entry.index
            var row = before
            row.repair = repair
            try entry.chunks.setRow(of: key, to: row, from: before)
        }
        return .done
    }
}
