import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing

/// Interleaves random writes with random marking, deletions and unreliable stores. Whatever is
/// proposed, a referenced chunk must never be deleted.
@Suite struct DeletionModelTests {
    /// The referenced chunks, collected independently of the reference counts.
    private struct References: ReferenceCounting {
        var named: Set<ChunkKey> = []
        var rows: [ChunkKey: ChunkRow] = [:]

        mutating func addReference(to chunk: ChunkReference, in slot: Slot) {
            self.named.insert(ChunkKey(slot: slot, name: chunk.name))
        }

        mutating func addRow(_ key: ChunkKey, _ row: ChunkRow) { self.rows[key] = row }
    }

    private let names = ["alpha", "beta"].map { bucketName($0) }
    private let keys = ["a", "b", "c"].map { key($0) }
    private static let nodes = (1...5).map { NodeID($0) }
    private static let grace: Duration = .seconds(2)

    private func homes(of key: ChunkKey) -> [NodeID] {
        let first = Int(key.name.low % 5)
        return (0..<3).map { Self.nodes[(first + $0) % 5] }
    }

    /// Returns arbitrary chunks, since the proposals of leaders and stores needn't be sensible.
    private func anyChunks(_ source: inout RandomOperations) -> [ChunkKey] {
        (0..<source.number(1...6)).map { _ in
            ChunkKey(
                slot: source.one(of: self.names).slot,
                name: chunk(UInt64(source.number(0...199))).name)
        }
    }

    private func sweeping(
        _ source: inout RandomOperations, _ group: CatalogGroup
    ) throws -> AnyCommand {
        let chunks = self.anyChunks(&source)
        switch source.number(0...9) {
        case 0, 1: return AnyCommand(MarkChunksForDeletion(chunks: chunks))
        case 2:
            let old = try group.view.oldest(in: .unreferenced, through: group.time, limit: 3)
            return AnyCommand(MarkChunksForDeletion(chunks: old))
        case 3:
            let holder = source.one(of: Self.nodes)
            return AnyCommand(MarkChunksForDeletion(holder: holder, chunks: chunks))
        case 4, 5:
            let due = try group.view.oldest(in: .markedForDeletion, through: group.time, limit: 5)
            return AnyCommand(
                AuthorizeDeletions(
                    grace: Self.grace,
                    chunks: (due + chunks).map { .init(key: $0, homes: self.homes(of: $0)) }))
        case 6:
            return AnyCommand(ConfirmDeletions(node: source.one(of: Self.nodes), chunks: chunks))
        case 7: return AnyCommand(ForgetChunks(chunks))
        case 8:
            return AnyCommand(ReportBadCopy(chunk: chunks[0], node: source.one(of: Self.nodes)))
        default:
            let unreferenced = try group.view.unreferencedManifests(before: group.time, limit: 1)
            return unreferenced.first.map { AnyCommand(SweepManifest($0)) }
                ?? AnyCommand(ForgetChunks(chunks))
        }
    }

    /// Lets a random subset of the stores carry out their deletions.
    private func stores(
        _ source: inout RandomOperations, _ group: CatalogGroup, _ deleted: inout Set<ChunkKey>
    ) throws {
        for node in Self.nodes where source.once(in: 3) {
            let list = DeletionsQuery(node: node, after: nil, limit: 100, isDiskFull: false)
            guard
                let page = try group.view.answer(AnyQuery(list)).found(
                    by: DeletionsQuery.self)
            else {
                continue
            }
            for key in page.chunks { deleted.insert(key) }
            // A store sometimes crashes before it confirms.
            guard !page.chunks.isEmpty, !source.once(in: 4) else { continue }
            try group.apply(operation: ConfirmDeletions(node: node, chunks: page.chunks.items))
        }
    }

    @Test(.full, arguments: 1...6 as ClosedRange<UInt64>)
    func `a referenced chunk is never deleted, whatever is proposed`(seed: UInt64) throws {
        var source = RandomOperations(
            buckets: self.names, keys: self.keys, random: SeededGenerator(seed: seed))
        var model = CatalogModel()
        let group = CatalogGroup()
        try group.own(self.names.map(\.slot))
        try group.open(client)
        // Every chunk that any store was instructed to delete.
        var deleted: Set<ChunkKey> = []
        var refusals = 0
        for round in 0..<800 {
            group.pass(.milliseconds(source.number(0...300)))
            var commands: [CatalogCommand] = []
            for _ in 0..<source.number(1...5) {
                commands.append(
                    source.once(in: 2)
                        ? CatalogCommand(operation: try self.sweeping(&source, group))
                        : group.command(source.operation(model)))
            }
            let applied = try group.apply(commands)
            for (position, result) in applied.results.enumerated() {
                guard commands[position].identity != nil else { continue }
                if result.isChunkMarkedForDeletion {
                    refusals += 1
                    continue
                }
                _ = model.apply(
                    commands[position].operation,
                    as: VersionID(index: group.index, ordinal: position),
                    at: applied.position.time)
            }
            try self.stores(&source, group, &deleted)
            if round % 10 == 0 { try self.check(group, deleted) }
        }
        try self.check(group, deleted)
        #expect(refusals > 0, "no commit referenced a marked chunk")
        #expect(deleted.count > 10, "hardly anything was deleted")
    }

    private func check(_ group: CatalogGroup, _ deleted: Set<ChunkKey>) throws {
        let references = try group.recount(References())
        #expect(references.named.isDisjoint(with: deleted))
        try expectEqual(group.recount(ReferenceSums()).differing, [])
        var told: [NodeID: Set<ChunkKey>] = [:]
        for (key, row) in references.rows {
            #expect(references.named.contains(key) == (row.references > 0), "\(key)")
            if case .authorized(let holders) = row.lifecycle {
                #expect(!holders.isEmpty && holders == Set(holders).sorted())
                for holder in holders { told[holder, default: []].insert(key) }
            }
        }
        for node in Self.nodes {
            let list = DeletionsQuery(node: node, after: nil, limit: 1_000, isDiskFull: false)
            guard
                let page = try group.view.answer(AnyQuery(list)).found(
                    by: DeletionsQuery.self)
            else {
                Issue.record("no page")
                return
            }
            expectEqual(Set(page.chunks), told[node, default: []])
        }
        try self.checkQueues(group, references)
    }

    /// Checks that each chunk is in exactly the queues that its state requires.
    private func checkQueues(_ group: CatalogGroup, _ references: References) throws {
        for queue in ChunkQueue.allCases {
            let waiting = references.rows.filter { _, row in
                switch (queue, row.lifecycle) {
                case (.unreferenced, .unreferenced), (.markedForDeletion, .markedForDeletion),
                    (.deleted, .deleted):
                    true
                case (.unplaced, .referenced), (.unplaced, .unreferenced):
                    row.repair?.isUnplaced ?? false
                case (.underReplicated, .referenced), (.underReplicated, .unreferenced):
                    row.repair.map { !$0.pendingCopies.isEmpty } ?? false
                default: false
                }
            }
            let queued = try group.view.oldest(in: queue, through: group.time, limit: 10_000)
            expectEqual(queued.count, waiting.count)
            expectEqual(Set(queued), Set(waiting.keys))
        }
    }
}
