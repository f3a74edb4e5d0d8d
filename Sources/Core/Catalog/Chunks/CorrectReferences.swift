import OrderedStorage
import Primitives
import Wire

/// Applies the differences found by a reference recount. Additions commute, so commands applied
/// since the recount don't matter. Repeating the command has no effect.
@Wire public struct CorrectReferences: Command {
    public static let rules = CommandRules(
        tag: 133, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    /// The log index of the recounted state.
    public let asOf: LogIndex
    @Limit(CatalogLimits.chunksPerSweep) public let chunks: [Correction]

    /// An adjustment to one chunk's reference count.
    @Wire public struct Correction: WireMessage, Equatable {
        public let key: ChunkKey
        /// The actual number of references minus the count in the chunk's row.
        public let delta: Int64
        /// The length recorded in the manifests. It is used if the chunk has no row or is marked
        /// for deletion.
        public let sealedLength: UInt32
        /// The checksum in the manifests, which is used likewise.
        public private(set) var checksum: UInt32 = 0
    }

    public typealias Outcome = ChunkOutcome

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .chunks(
            try entry.chunks.decide(self.chunks.map(\.key)) { (position, key) throws(StoreError) in
                try self.apply(self.chunks[position], to: key, in: entry)
            })
    }

    private func apply(
        _ correction: Correction, to key: ChunkKey, in entry: OpenEntry
    ) throws(StoreError) -> ChunkVerdict {
        let before = try entry.view.chunk(key)
        var row = before ?? Self.unknownRow(for: correction, at: entry.now)
        guard row.corrected <= self.asOf else { return .outdated }
        let (count, overflows) = Int64(clamping: row.references)
            .addingReportingOverflow(correction.delta)
        guard !overflows, count >= 0, correction.delta != 0 else { return .outdated }
        switch row.lifecycle {
        case .referenced, .unreferenced: break
        // The deletion isn't authorized yet, so the chunk can be restored. Its row may list only
        // the first store that reported it, or nodes removed since. Each must therefore verify its
        // copy, and the leader checks the chunk against the layout.
        case .markedForDeletion:
            var repair = row.repair ?? ChunkRepair(since: entry.now)
            repair.pendingCopies = Set(repair.pendingCopies + row.holders).sorted()
            repair.instructedAt = entry.index
            repair.isUnplaced = true
            row.repair = repair
            row.holders = []
            row.sealedLength = correction.sealedLength
            row.checksum = correction.checksum
        case .authorized, .deleted: return .lost
        }
        entry.chunks.setReferences(to: UInt64(count), &row)
        row.corrected = entry.index
        try entry.chunks.setRow(of: key, to: row, from: before)
        return .done
    }

    /// Returns a row for a referenced chunk that had none. Its holders are unknown.
    private static func unknownRow(for chunk: Correction, at time: Timestamp) -> ChunkRow {
        ChunkRow(
            lifecycle: .referenced(0), sealedLength: chunk.sealedLength, checksum: chunk.checksum,
            holders: [], repair: ChunkRepair(since: time, isUnplaced: true))
    }
}
