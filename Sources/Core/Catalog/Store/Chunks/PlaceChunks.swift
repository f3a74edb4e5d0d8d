import OrderedStorage
import Placement
import Primitives
import Wire

/// Instructs the homes of chunks to create missing copies. Once none is missing, instructs other
/// nodes to delete theirs. See `ChunkRow.placed`.
@Wire public struct PlaceChunks: Command {
    public static let rules = CommandRules(
        tag: 135, scope: .dataGroups, proposer: .leader, isIdempotent: true, grows: true)

    /// The layout from which the homes come. It must be the one that the group follows.
    public let layout: LayoutVersion
    /// Nodes whose copies don't count.
    @Limit(CatalogLimits.nodes) public let uncounted: [NodeID]
    @Limit(CatalogLimits.chunksPerSweep) public let chunks: [PlacedChunk]

    @Wire public enum Outcome: CommandOutcome {
        /// One verdict per chunk, in the command's order.
        @Tag(129) @Limit(CatalogLimits.chunksPerSweep) case chunks([ChunkVerdict])
        /// The group follows a different layout.
        @Tag(71) case layoutChanged(current: LayoutVersion)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let layout = try entry.repairLedger().layout
        guard self.layout == layout else { return .layoutChanged(current: layout) }
        return .chunks(
            try entry.chunks.decide(self.chunks.map(\.key)) { (position, key) throws(StoreError) in
                guard let before = try entry.view.chunk(key) else { return .absent }
                // A chunk that is being deleted needs no placement.
                guard before.isLive else { return .done }
                let row = before.placed(
                    as: self.chunks[position], without: self.uncounted,
                    index: entry.index, time: entry.now)
                guard !row.isOverfull else { return .limitReached }
                return try entry.chunks.setRow(of: key, to: row, from: before, lost: self.uncounted)
            })
    }
}
