import Catalog
import CatalogSupport
import MetaNode
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

/// The placement of a group's chunks.
struct PlacementPlanTests {
    static let start = Timestamp(milliseconds: 1_000_000)

    /// A single-replica group with referenced chunks whose holders are unknown.
    final class Group {
        let store = MemoryStore(families: CatalogFamilies.all)
        let slot = Slot(rawValue: 5)
        private(set) var index = LogIndex.zero

        init(chunks: Range<UInt64>) throws {
            try self.apply(
                AnyCommand(
                    AdoptSlots(slots: SlotRange(first: self.slot, last: self.slot), epoch: Epoch(1))
                ))
            try self.apply(
                AnyCommand(
                    CorrectReferences(
                        asOf: self.index,
                        chunks: chunks.map { .init(key: self.key($0), delta: 1, sealedLength: 9) }))
            )
        }

        func key(_ counter: UInt64) -> ChunkKey {
            ChunkKey(slot: self.slot, name: ChunkName(high: 1, low: counter))
        }

        @discardableResult
        func apply(_ operation: AnyCommand) throws -> CommandResult? {
            self.index = self.index.next
            let applied = try Catalog(group: GroupID(1)).execute(
                [CatalogCommand(operation: operation)], at: self.index,
                clock: PlacementPlanTests.start, reading: self.store)
            try self.store.write(applied.batch, .unlogged)
            return applied.results.first
        }

        var ledger: RepairLedger { get throws { try CatalogView(self.store).repairLedger() } }
    }

    private static func layout(_ version: UInt64, without gone: UInt32? = nil) throws -> Layout {
        try LayoutBuilder.build(
            version: LayoutVersion(version),
            nodes: (1...5).map {
                NodeDescriptor(id: NodeID($0), zone: "a", state: $0 == gone ? .silent : .active)
            }, partitionBits: 6)
    }

    private static var settings: PlacementSettings {
        var settings = PlacementSettings()
        settings.chunksPerCommand = 8
        settings.rowsPerStep = 20
        return settings
    }

    /// Plans and applies until done. Returns the number of placement commands.
    private func follow(_ layout: Layout, in group: Group) throws -> Int {
        var scan: PlacementPlan.Scan?
        var commands = 0
        for _ in 0..<100 {
            let plan = try PlacementPlan(
                of: CatalogView(group.store), by: layout, after: scan,
                at: Self.start + .seconds(60), Self.settings)
            for operation in plan.operations {
                if let place = operation.command as? PlaceChunks {
                    commands += 1
                    #expect(place.chunks.count <= 8)
                }
                try group.apply(operation)
            }
            scan = plan.scan
            if !plan.isBusy { return commands }
        }
        Issue.record("it never ends")
        return commands
    }

    private func confirmAll(_ group: Group, _ chunks: Range<UInt64>) throws {
        for node in 1...5 as ClosedRange<UInt32> {
            try group.apply(
                AnyCommand(
                    ConfirmCopies(
                        node: NodeID(node), asOf: group.index, chunks: chunks.map(group.key))))
        }
    }

    @Test func `a scan reaches every chunk in commands of bounded size, and ends`() throws {
        let group = try Group(chunks: 0..<50)
        let layout = try Self.layout(1)
        #expect(try self.follow(layout, in: group) >= 7)
        var ledger = try group.ledger
        #expect(ledger.layout == LayoutVersion(1) && ledger.scanNeededFrom == nil)
        expectEqual(ledger.count.chunksWithoutCopy, 50)
        try self.confirmAll(group, 0..<50)
        _ = try self.follow(layout, in: group)
        ledger = try group.ledger
        #expect(ledger.isSettled(by: LayoutVersion(1)) && ledger.count == RepairCount())
        try expectEqual(self.follow(layout, in: group), 0)
    }

    @Test func `the next layout moves only what it places elsewhere`() throws {
        let group = try Group(chunks: 0..<40)
        _ = try self.follow(try Self.layout(1), in: group)
        try self.confirmAll(group, 0..<40)
        _ = try self.follow(try Self.layout(1), in: group)
        let next = try Self.layout(2, without: 5)
        _ = try self.follow(next, in: group)
        let before = try Self.layout(1)
        let moved = (0..<40).filter { counter in
            before.homes(of: group.key(counter).name) != next.homes(of: group.key(counter).name)
        }
        let count = try group.ledger.count
        #expect(!moved.isEmpty && count.copiesPending >= UInt64(moved.count))
        // An unreachable node's copies don't count, and are not deleted.
        let list = DeletionsQuery(node: NodeID(5), after: nil, limit: 100, isDiskFull: false)
        try expectEqual(
            CatalogView(group.store).answer(AnyQuery(list)),
            .found(AnyAnswer(DeletionPage(chunks: Page()), to: DeletionsQuery.self)))
        // A process with the older layout changes nothing.
        try expectEqual(self.follow(before, in: group), 0)
        try expectEqual(group.ledger.count, count)
    }
}
