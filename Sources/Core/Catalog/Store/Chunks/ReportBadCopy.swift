import OrderedStorage
import Placement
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
                guard let before = try entry.view.chunk(key) else { return .absent }
                var (row, record) = (before, before[key.name.fragment])
                if before.isLive, record.holders.contains(self.node) {
                    record.requestVerification(from: self.node, at: entry.instructionTime)
                } else if record.formerHolders.contains(where: { $0.node == self.node }) {
                    record.formerHolders.removeAll { $0.node == self.node }
                    // The node may be about to confirm the copy without reading it.
                    record.repair?.instructedAt = entry.index
                }
                row[record.fragment] = record
                return try entry.chunks.setRow(of: key, to: row, from: before, lost: [self.node])
            })
    }
}
