import OrderedStorage
import Placement
import Primitives
import Wire

/// Marks unreferenced chunks for deletion, after which no command may reference them.
///
/// Whoever finds a chunk unused may already be out of date: a commit that references it may be on
/// its way. So nobody deletes a chunk on their own judgment. They propose this command, which
/// checks the chunk's row again when it is applied. The log orders it against the commit. If the
/// commit is first, the chunk stays, and if the mark is first, the commit is refused.
///
/// A row's `ChunkLifecycle` goes through these states, and this command takes the second step:
///
///     referenced <-> unreferenced -> markedForDeletion -> authorized -> deleted
///
/// `AuthorizeDeletions` takes the third after a grace period, and only then do stores delete. A
/// `deleted` row stays for a day as a tombstone. The leader proposes this command for chunks that
/// have lost their last reference, and a store for its strays.
///
/// What must stay true:
///
/// - A chunk is marked only if it is `unreferenced` or has no row. A store's report never marks a
///   chunk that has a row.
/// - A stray of a live (referenced or unreferenced) chunk is deleted only if the chunk is readable
///   without it and needs no repair. Otherwise it may be the copy that saves the chunk.
/// - Repeating the command does no harm, so it can be retried after a lost response.
///
/// For example, an edge writes chunk C to stores 1, 2 and 3, and is suspended before it commits.
/// After 6 hours store 2 reports C. There is no row, so one is created: marked, with holders [2].
/// Store 3's report makes that [2, 3]. If the edge now commits, it is refused, instead of creating
/// a file whose chunk is about to vanish. Had the commit come first, store 2 would have found
/// itself listed in a referenced row, and nothing would have changed.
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
        guard let before = try entry.view.chunk(key) else { return .absent }
        switch before.lifecycle {
        // It has been referenced again since the leader read the row.
        case .referenced: return .referenced
        case .unreferenced(let since):
            var row = before
            // Release 0.1.0 indexed chunks by a keyed hash of their content, their MAC. Nothing
            // else would ever delete this chunk's entry in that index.
            try entry.chunks.removeMAC(of: key, &row)
            // The grace period goes on counting from the loss of the last reference.
            row.lifecycle = .markedForDeletion(since)
            try entry.chunks.setRow(of: key, to: row, from: before)
            return .done
        case .markedForDeletion, .authorized, .deleted: return .done
        }
    }

    /// Handles a stray copy or fragment. If its chunk is marked or deleted, the store is added to
    /// the nodes that must delete it.
    private func mark(
        _ key: ChunkKey, heldBy holder: NodeID, in entry: OpenEntry
    ) throws(StoreError) -> ChunkVerdict {
        let (before, fragment) = (try entry.view.chunk(key), key.name.fragment)
        // No manifest can reference a chunk without a row: `decide` passes only chunks of slots
        // that the group owns, and a group adopts a slot only after importing all its rows. The new
        // row is what makes a late commit fail.
        let since = ChunkLifecycle.Unreferenced(index: entry.index, time: entry.now)
        var row =
            before ?? ChunkRow(lifecycle: .markedForDeletion(since), sealedLength: 0, holders: [])
        let isListed = row[fragment].nodes.contains(holder)
        // `fragment` is `nil` for a whole copy, and `row[fragment]` has that record's nodes.
        switch (row.lifecycle, fragment) {
        case (.referenced, _), (.unreferenced, _):
            if !isListed { row.addStray(fragment, on: holder, at: entry.instructionTime) }
            if row == before { return row.references > 0 ? .referenced : .unreferenced }
        // Only note who has it, for `AuthorizeDeletions`. Until then a recount can still revive the
        // chunk, and would need this copy.
        case (.markedForDeletion, nil):
            if !isListed { row.holders = (row.holders + [holder]).sorted() }
        case (.markedForDeletion, _?): if !isListed { row[fragment].remember(holder) }
        // The grace period is over, so the store joins those that must delete the chunk.
        case (.authorized(let holders), nil):
            guard !holders.contains(holder) else { return .done }
            guard holders.count < CatalogLimits.holdersPerChunk else { return .limitReached }
            row.lifecycle = .authorized((holders + [holder]).sorted())
        // No command can reference the chunk any more, so this copy is deleted like the others.
        case (.deleted, nil): row.lifecycle = .authorized([holder])
        case (.authorized, _?), (.deleted, _?):
            row[fragment].instruct(at: entry.instructionTime) { $0.pendingDeletions.append(holder) }
        }
        // A row lists a bounded number of nodes. If it is full, the stray stays on its store.
        return row.isOverfull
            ? .limitReached : try entry.chunks.setRow(of: key, to: row, from: before)
    }
}

extension ChunkRow {
    /// Handles a stray record of a live chunk. The store must delete it if the chunk lacks nothing.
    /// If the chunk can't be read and awaits a repair, it becomes a source for that.
    ///
    /// In any other case the stray is left alone: a readable chunk that is under repair may yet
    /// lose its other copies. `isSettled` means that no repair or conversion is pending, and a
    /// negative margin that the chunk can't be read.
    fileprivate mutating func addStray(
        _ fragment: FragmentID?, on node: NodeID, at time: InstructionTime
    ) {
        if self.margin >= 0, self.isSettled {
            // A former holder's copy may be trusted again without being read. That must end before
            // the node deletes it.
            self[fragment].formerHolders.removeAll { $0.node == node }
            self[fragment].instruct(at: time) { $0.pendingDeletions.append(node) }
        } else if self.margin < 0, !self.isSettled {
            // Nobody has checked the stray, so it doesn't become a holder. A whole copy of an
            // uncoded chunk is verified by its store. Any other is noted as a place to look.
            guard fragment == nil, self.verifiedCoding == nil else {
                return self[fragment].remember(node)
            }
            self[nil].requestVerification(from: node, at: time)
        }
    }
}
