import OrderedStorage
import Placement
import Primitives
import Wire

/// Reports that a store has durably deleted these chunks.
@Wire public struct ConfirmDeletions: Command {
    public static let rules = CommandRules(
        tag: 130, scope: .dataGroups, proposer: nil, isIdempotent: true)

    public let node: NodeID
    @Limit(CatalogLimits.chunksPerSweep) public let chunks: [ChunkKey]

    public typealias Outcome = ChunkOutcome

    public var proposer: CommandProposer { .node(self.node) }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .chunks(
            try entry.chunks.decide(self.chunks) { (_, key) throws(StoreError) in
                guard let before = try entry.view.chunk(key) else { return .done }
                var row = before
                let fragment = key.name.fragment
                if fragment == nil, case .authorized(let holders) = before.lifecycle {
                    let rest = holders.filter { $0 != self.node }
                    row.lifecycle = rest.isEmpty ? .deleted(at: entry.now) : .authorized(rest)
                }
                row[fragment].repair?.deleted(by: self.node, at: entry.index)
                if row[fragment].repair?.isComplete ?? false { row[fragment].repair = nil }
                return try entry.chunks.setRow(of: key, to: row, from: before)
            })
    }
}

extension ChunkRepair {
    /// Completes a node's pending deletion. If it also has a pending copy, it may now create it.
    mutating func deleted(by node: NodeID, at index: LogIndex) {
        guard self.pendingDeletions.contains(node) else { return }
        self.pendingDeletions.removeAll { $0 == node }
        // A late `ConfirmCopies` for the copy that was just deleted must not count for the new one.
        // It is refused because its `asOf` is before this index.
        if self.pendingCopies.contains(node) { self.instructedAt = index }
    }
}
