import OrderedStorage
import Primitives
import Wire

/// Applies the differences that a recount has found between chunks' rows and the manifests.
///
/// A chunk's row counts the references to it, and the chunk is deleted some time after the count
/// reaches zero. If a bug leaves the count too low, a file loses its content; if too high, space is
/// never freed. A recount (`ReferenceScan`) finds both. But it reads a snapshot, possibly for
/// hours, while commands go on changing the counts. So it sends differences, not totals.
///
/// For example, at log index 500 two manifests reference chunk C, but its row says 1. The recount
/// finds a `delta` of +1. At 520 a third manifest references C, and the row says 2. At 530 this
/// command makes that 3. Setting the recounted total of 2 would have left it too low again.
///
/// What must stay true:
///
/// - An error is corrected once. Adding a difference twice would cause the opposite error, so the
///   row records the index of its last correction, 530, and refuses any from an older snapshot,
///   such as a retry or another leader's recount as of 510.
/// - A count that falls to zero only makes the chunk `unreferenced`. Its deletion takes the usual
///   steps: it is marked, and after a grace period, stores are authorized to delete it.
/// - A marked chunk can be revived, but one whose deletion is authorized can't, since stores may be
///   deleting it already. The verdict `.lost` makes the leader log that.
///
/// Removing a reference from a count of zero does nothing. If that happens after the snapshot, the
/// corrected count is too high. That is the safe direction, and the next recount finds it.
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
        // A correction after the snapshot may have fixed the same error already.
        guard row.corrected <= self.asOf else { return .outdated }
        let (count, overflows) = Int64(clamping: row.references)
            .addingReportingOverflow(correction.delta)
        // A negative count shows that the difference doesn't fit this row. Since a marked row
        // counts 0, only a positive difference gets past this to revive one.
        guard !overflows, count >= 0, correction.delta != 0 else { return .outdated }
        switch row.lifecycle {
        case .referenced, .unreferenced: break
        // The deletion isn't authorized yet, so the chunk can be restored. Its row may list only
        // the first store that reported it, or nodes removed since. Each must therefore verify its
        // copy, and the leader checks the chunk against the layout.
        case .markedForDeletion:
            var repair = row.repair ?? ChunkRepair(since: entry.now)
            repair.pendingCopies = Set(repair.pendingCopies + row.holders).sorted()
            // Only confirmations from nodes that have seen this log index count. A delayed one for
            // an earlier instruction must not pass for the verification that is asked for here.
            repair.instructedAt = entry.index
            repair.isUnplaced = true
            row.repair = repair
            // A holder counts as a verified copy. Listing unverified ones could make a chunk look
            // safe that has no good copy.
            row.holders = []
            // A row that was created for a stray has neither length nor checksum.
            row.sealedLength = correction.sealedLength
            row.checksum = correction.checksum
        case .authorized, .deleted: return .lost
        }
        entry.chunks.setReferences(to: UInt64(count), &row)
        row.corrected = entry.index
        try entry.chunks.setRow(of: key, to: row, from: before)
        return .done
    }

    /// Returns a row for a referenced chunk that had none. Its holders are unknown, so `isUnplaced`
    /// has the leader check it against the layout. The caller replaces the count of 0.
    private static func unknownRow(for chunk: Correction, at time: Timestamp) -> ChunkRow {
        ChunkRow(
            lifecycle: .referenced(0), sealedLength: chunk.sealedLength, checksum: chunk.checksum,
            holders: [], repair: ChunkRepair(since: time, isUnplaced: true))
    }
}
