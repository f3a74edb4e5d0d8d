import OrderedStorage
import Primitives
import Wire

/// Purges the tombstones of chunks deleted at least `CatalogLimits.tombstoneLifetime` ago.
@Wire public struct ForgetChunks: Command {
    public static let rules = CommandRules(
        tag: 131, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    @Label("_") @Limit(CatalogLimits.chunksPerSweep) public let chunks: [ChunkKey]

    public typealias Outcome = ChunkOutcome

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .chunks(
            try entry.chunks.decide(self.chunks) { (_, key) throws(StoreError) in
                guard let row = try entry.view.chunk(key) else { return .done }
                guard case .deleted(let time) = row.lifecycle, row.fragments.isEmpty else {
                    return .notMarked
                }
                guard entry.clock.age(of: time) >= CatalogLimits.tombstoneLifetime else {
                    return .tooEarly
                }
                try entry.chunks.setRow(of: key, to: nil, from: row)
                return .done
            })
    }
}
