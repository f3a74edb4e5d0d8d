import OrderedStorage
import Primitives
import Wire

/// Reports that a node's copies of chunks are missing or corrupt. The node must verify them, and
/// replace them if necessary.
@Wire @Memberwise public struct ReportBadCopy: Command {
    public static let rules = CommandRules(
        tag: 132, scope: .dataGroups, proposer: .edge, isIdempotent: true, grows: true)

    @Limit(CatalogLimits.chunksPerSweep) public let chunks: [ChunkKey]
    public let node: NodeID

    public typealias Outcome = ChunkOutcome

    public init(chunk: ChunkKey, node: NodeID) { self.init(chunks: [chunk], node: node) }

    /// A single chunk's report follows its slot. A batch is sent to one group.
    public var slot: Slot? { self.chunks.count == 1 ? self.chunks[0].slot : nil }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .chunks(
            try entry.chunks.decide(self.chunks) { (_, key) throws(StoreError) in
                guard let before = try entry.view.chunk(key.name, in: key.slot) else {
                    return .absent
                }
                guard before.isLive, before.holders.contains(self.node) else {
                    var row = before
                    row.formerHolders.removeAll { $0.node == self.node }
                    guard row != before else { return .done }
                    // The node may be about to confirm the copy without reading it.
                    row.repair?.instructedAt = entry.index
                    try entry.chunks.setRow(of: key, to: row, from: before)
                    return .done
                }
                try entry.chunks.requestVerification(of: key, from: self.node, before)
                return .done
            })
    }
}
