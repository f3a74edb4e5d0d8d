import OrderedStorage
import Primitives
import Wire

/// Reports that a node's copy of a chunk is missing or corrupt. The node must verify its copy, and
/// replace it if necessary.
@Wire package struct ReportBadCopy: Command {
    package static let rules = CommandRules(
        tag: 132, scope: .dataGroups, proposer: .edge, isIdempotent: true, grows: true)

    package let chunk: ChunkKey
    package let node: NodeID

    package typealias Outcome = ChunkOutcome

    package var slot: Slot? { self.chunk.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .chunks(
            try entry.chunks.decide([self.chunk]) { (_, key) throws(StoreError) in
                guard let before = try entry.view.chunk(key.name, in: key.slot) else {
                    return .absent
                }
                guard before.isLive, before.holders.contains(self.node) else { return .done }
                try entry.chunks.requestVerification(of: key, from: self.node, before)
                return .done
            })
    }
}
