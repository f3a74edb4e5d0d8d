import OrderedStorage
import Placement
import Primitives
import Wire

/// Reports that a store holds durable copies of these chunks or fragments, and has read them back.
@Wire public struct ConfirmCopies: Command {
    public static let rules = CommandRules(
        tag: 136, scope: .dataGroups, proposer: nil, isIdempotent: true)

    public let node: NodeID
    /// The log index of the state from which the store read its instructions.
    public let asOf: LogIndex
    @Limit(CatalogLimits.chunksPerSweep) public let chunks: [ChunkKey]
    /// The evidence for each fragment, and for each whole copy of a coded chunk.
    @Limit(CatalogLimits.chunksPerSweep) public private(set) var evidence:
        [ChunkKey: CodingEvidence] = [:]

    public typealias Outcome = ChunkOutcome

    public var proposer: CommandProposer { .node(self.node) }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .chunks(
            try entry.chunks.decide(self.chunks) { (_, key) throws(StoreError) in
                try self.confirm(key, in: entry)
            })
    }

    private func confirm(_ key: ChunkKey, in entry: OpenEntry) throws(StoreError) -> ChunkVerdict {
        let fragment = key.name.fragment
        guard let before = try entry.view.chunk(key), before.isLive,
            before.isWanted(fragment), var repair = before[fragment].repair,
            repair.pendingCopies.contains(self.node), !repair.pendingDeletions.contains(self.node)
        else { return .done }
        // The store acted on an older instruction. It may since have been told to delete that copy
        // or to verify it again, so this confirmation doesn't prove that it has one now.
        guard repair.instructedAt <= self.asOf else { return .outdated }
        var row = before
        // Once the digests are agreed, each record must match them. Until then, the homes' evidence
        // is collected. See invariant 4 of `ChunkCoding`.
        if let coding = before.verifiedCoding {
            guard let evidence = self.evidence[key] else { return .outdated }
            guard evidence.digests == coding.digests else { return .disputed }
        } else if let fragment {
            guard let evidence = self.evidence[key], evidence.source != nil,
                evidence.digests.count == fragment.code.fragmentCount
            else { return .outdated }
            if row.coding?.accept(evidence, from: self.node) != true {
                // Nobody knows which side is right, so the chunk keeps its copies.
                row.coding = nil
                row[nil].instruct(at: entry.instructionTime) { $0.isUnplaced = true }
                try entry.chunks.setRow(of: key, to: row, from: before)
                return .disputed
            }
        }
        repair.pendingCopies.removeAll { $0 == self.node }
        // With the last copy in place, copies on other nodes may now be surplus.
        if repair.pendingCopies.isEmpty { repair.isUnplaced = true }
        row[fragment].holders = (before[fragment].holders + [self.node]).sorted()
        row[fragment].repair = repair
        row[fragment].formerHolders.removeAll { $0.node == self.node }
        if !before.isConversion(fragment) {
            var ledger = try entry.repairLedger()
            ledger.copiesMade += 1
            ledger.bytesMade += row.sizeBytes(of: fragment)
            entry.setRepairLedger(ledger)
        }
        return try entry.chunks.setRow(of: key, to: row, from: before)
    }
}
