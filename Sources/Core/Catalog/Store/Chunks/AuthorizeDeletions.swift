import OrderedStorage
import Primitives
import Wire

/// Instructs nodes to delete marked chunks whose grace period has elapsed, unless a
/// `BackupHold` is valid.
@Wire public struct AuthorizeDeletions: Command {
    public static let rules = CommandRules(
        tag: 129, scope: .dataGroups, proposer: .leader, isIdempotent: true)
    private static let maxGrace: Duration = .seconds(1_000 * 86_400)

    /// The time that must have elapsed on the age clock since a chunk lost its last reference.
    public let grace: Duration
    /// At most `CatalogLimits.chunksPerSweep` chunks with their homes, which may hold copies that
    /// the row doesn't list.
    @Limit(CatalogLimits.chunksPerSweep) public let chunks: [PlacedChunk]

    public typealias Outcome = ChunkOutcome

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let isSuspended = try entry.view.isDeletionSuspended(by: entry.clock)
        return .chunks(
            try entry.chunks.decide(self.chunks.map(\.key)) { (position, key) throws(StoreError) in
                guard let before = try entry.view.chunk(key) else { return .absent }
                switch before.lifecycle {
                case .referenced, .unreferenced: return .notMarked
                case .authorized, .deleted: return .done
                case .markedForDeletion(let since):
                    guard !isSuspended, entry.clock.age(of: since.time) >= self.grace else {
                        return .tooEarly
                    }
                    var row = before
                    row.lifecycle = .authorized(
                        Set(self.chunks[position].homes + before[nil].nodes).sorted())
                    row.holders = []
                    row.repair = nil
                    row.coding = nil
                    // `retire` doesn't ask former holders to delete anything. They may still have
                    // their fragment, so they are made holders first.
                    for var record in before.fragments {
                        record.holders += record.formerHolders.map(\.node)
                        record.retire(at: entry.instructionTime)
                        row[record.fragment] = record
                    }
                    try entry.chunks.setRow(of: key, to: row, from: before)
                    return .done
                }
            })
    }

    private var isWellFormed: Bool { self.grace <= Self.maxGrace }
}
