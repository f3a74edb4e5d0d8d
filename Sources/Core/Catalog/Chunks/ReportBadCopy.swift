import OrderedStorage
import Primitives
import Wire

/// Reports that a node's copy of a chunk is missing or corrupt. The node must verify its copy, and
/// replace it if necessary.
@Wire public struct ReportBadCopy: Command {
    public static let rules = CommandRules(
        tag: 132, scope: .dataGroups, proposer: .edge, isIdempotent: true, grows: true)

    public let chunk: ChunkKey
    public let node: NodeID

    public typealias Outcome = ChunkOutcome

    public var slot: Slot? { self.chunk.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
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
