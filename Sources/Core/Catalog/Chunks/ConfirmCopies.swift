import OrderedStorage
import Primitives
import Wire

/// Reports that a store holds durable copies of these chunks and has read them back.
@Wire public struct ConfirmCopies: Command {
    public static let rules = CommandRules(
        tag: 136, scope: .dataGroups, proposer: nil, isIdempotent: true)

    public let node: NodeID
    /// The log index of the state from which the store read its instructions.
    public let asOf: LogIndex
    @Limit(CatalogLimits.chunksPerSweep) public let chunks: [ChunkKey]

    public typealias Outcome = ChunkOutcome

    public var proposer: CommandProposer { .node(self.node) }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .chunks(
            try entry.chunks.decide(self.chunks) { (_, key) throws(StoreError) in
                guard let before = try entry.view.chunk(key.name, in: key.slot),
                    before.isLive, var repair = before.repair,
                    repair.pendingCopies.contains(self.node),
                    !repair.pendingDeletions.contains(self.node)
                else { return .done }
                guard repair.instructedAt <= self.asOf else { return .outdated }
                repair.pendingCopies.removeAll { $0 == self.node }
                // With the last copy in place, copies on other nodes may now be surplus.
                if repair.pendingCopies.isEmpty { repair.isUnplaced = true }
                var row = before
                row.holders = (before.holders + [self.node]).sorted()
                row.repair = repair
                row.formerHolders.removeAll { $0.node == self.node }
                try entry.chunks.setRow(of: key, to: row, from: before)
                try self.countCopy(sealedLength: row.sealedLength, in: entry)
                return .done
            })
    }

    private func countCopy(sealedLength: UInt32, in entry: OpenEntry) throws(StoreError) {
        var ledger = try entry.repairLedger()
        ledger.copiesMade += 1
        ledger.bytesMade += UInt64(sealedLength)
        entry.setRepairLedger(ledger)
    }
}
