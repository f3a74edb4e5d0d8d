import Primitives
import Wire

/// The work that remains until a chunk's copies match the layout.
///
/// **Invariant.** A copy of a live chunk is deleted only after every home of the chunk has a
/// verified, durable copy. Four rules ensure this, each enforced when an entry is applied:
///
/// 1. A node becomes a *holder* when a commit lists it, after its store has synced the chunk, or
///    when it reports that it has read its copy back. It stops being a holder as soon as any node
///    reports that copy as missing or corrupt.
/// 2. Only `PlaceChunks` instructs holders to delete their copies, and only if every home is a
///    holder. The group refuses the command unless the homes come from the layout that it follows.
///    A stray copy, which no row lists, is deleted only while the chunk is fully replicated.
/// 3. A node must confirm a pending deletion before it is asked for a new copy. A store never
///    deletes and copies chunks concurrently.
/// 4. A node's confirmation of a copy counts only if the node had seen its latest instruction
///    (`instructedAt`). A delayed confirmation is therefore never mistaken for that of a later
///    copy.
///
/// **Races.**
///
/// - *The layout changes during copying.* The leader checks the row against the new layout, and
///   cancels the pending copies of nodes that are no longer homes.
/// - *A node with a pending deletion becomes a home again.* It deletes its copy first, then creates
///   a new one.
/// - *An edge places chunks by a stale layout.* Its commit states the layout version, so the leader
///   checks the chunks against the current one (`isUnplaced`).
/// - *A slot moves.* Its rows move with it, and the new group checks them against its own layout.
/// - *The chunk is marked for deletion.* Its pending copies are suspended, and resume if a recount
///   restores the chunk.
/// - *A node is removed, or unreachable for a long time.* It becomes a `FormerHolder`. If it
///   returns as a home, it confirms the copies that it has kept, and reports the others as strays.
@Wire public struct ChunkRepair: WireMessage, Equatable {
    /// The log time since which the chunk has needed repair.
    public var since: Timestamp
    /// The nodes that must create or verify a copy, in ascending order.
    @Limit(CatalogLimits.nodesPerChunk) public var pendingCopies: [NodeID] = []
    /// The nodes that must delete their copy and haven't confirmed it yet, in ascending order.
    @Limit(CatalogLimits.nodesPerChunk) public var pendingDeletions: [NodeID] = []
    /// The log index at which a node was last instructed to create, verify or delete a copy.
    public var instructedAt: LogIndex = .zero
    /// Whether the leader must check the chunk against the layout.
    public var isUnplaced = false

    var isComplete: Bool {
        self.pendingCopies.isEmpty && self.pendingDeletions.isEmpty && !self.isUnplaced
    }
}

extension ChunkRow {
    /// Whether the chunk is referenced, or can still gain a reference.
    public var isLive: Bool {
        switch self.lifecycle {
        case .referenced, .unreferenced: true
        case .markedForDeletion, .authorized, .deleted: false
        }
    }

    /// Whether its last known copy is gone. An upload of the same content must not rely on it.
    var isLost: Bool { self.holders.isEmpty && self.repair?.pendingCopies.isEmpty == false }

    /// Every node that may have a copy according to this row, in ascending order.
    public var nodes: [NodeID] {
        Set(
            self.holders + (self.repair?.pendingCopies ?? [])
                + (self.repair?.pendingDeletions ?? [])
        ).sorted()
    }

    /// Returns the row after reconciling its copies with the chunk's homes; it is unchanged if they
    /// already match. The leader calls this to select chunks for `PlaceChunks`, which calls it
    /// again to update the rows.
    ///
    /// - Parameters:
    ///   - uncounted: Nodes whose copies don't count, because they were removed or have long been
    ///     unreachable.
    ///   - index: The log index of the change.
    ///   - time: The log time of the change.
    public func placed(
        at homes: [NodeID], without uncounted: [NodeID], index: LogIndex, time: Timestamp
    ) -> ChunkRow {
        var row = self
        var repair = self.repair ?? ChunkRepair(since: time)
        let counted = self.holders.filter { !uncounted.contains($0) }
        for node in self.holders where uncounted.contains(node) {
            row.formerHolders = Array(row.formerHolders.suffix(FormerHolder.maxCount - 1))
            row.formerHolders.append(FormerHolder(node: node, until: time))
        }
        let pendingCopies = homes.filter { !counted.contains($0) }.sorted()
        var pendingDeletions = repair.pendingDeletions
        if pendingCopies.isEmpty {
            pendingDeletions = Set(pendingDeletions + counted.filter { !homes.contains($0) })
                .sorted()
            row.holders = homes.sorted()
        } else {
            row.holders = counted
        }
        if pendingCopies != repair.pendingCopies || pendingDeletions != repair.pendingDeletions {
            repair.instructedAt = index
        }
        repair.pendingCopies = pendingCopies
        repair.pendingDeletions = pendingDeletions
        repair.isUnplaced = false
        row.repair = repair.isComplete ? nil : repair
        return row
    }
}

/// A chunk and its homes according to the proposer's layout.
@Wire public struct PlacedChunk: WireMessage, Equatable {
    public let key: ChunkKey
    @Limit(1...CatalogLimits.homesPerChunk) public let homes: [NodeID]
}
