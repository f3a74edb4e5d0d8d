import Catalog
import CatalogSupport
import MetaNode
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

/// Conversions between copies and fragments, with the real plan and commands, but without disks.
final class ConversionPlanTests {
    private static let policy = CodingPolicy(
        code: .threePlusTwo, minAgeSeconds: 0, minFragmentBytes: 1)
    private static let ids = ErasureCode.threePlusTwo.fragments

    private var group: PlacementPlanTests.Group
    private var layout: Layout
    private var settings = PlacementSettings()
    private var view: CatalogView { CatalogView(self.group.store) }
    private var rows: [(key: ChunkKey, row: ChunkRow)] {
        get throws { try self.view.chunkRows(after: nil, limit: 99).items }
    }

    /// Four chunks with three copies on seven stores, and coding just turned on.
    init() throws {
        self.group = try PlacementPlanTests.Group(chunks: 0..<4)
        self.layout = try LayoutBuilder.build(
            version: LayoutVersion(1),
            nodes: (1...7).map { NodeDescriptor(id: NodeID($0), zone: "a") },
            partitionBits: 6)
        try self.settle()
        self.layout = try LayoutPlan.layout(after: self.layout, coding: Self.policy)
    }

    private func plan(after delay: Duration = .seconds(60)) throws {
        for _ in 0..<3 {
            let plan = try PlacementPlan(
                of: self.view, by: self.layout, after: nil, at: PlacementPlanTests.start + delay,
                self.settings,
                converting: delay > .seconds(60) ? nil : PlacementPlan.ConversionScan())
            for operation in plan.operations {
                let result = try self.group.apply(operation)
                guard let place = operation.command as? PlaceChunks else { continue }
                expectEqual(
                    result, CommandResult(ChunkOutcome.chunks(place.chunks.map { _ in .done })))
            }
        }
    }

    /// Follows a store's instructions.
    private func work(_ node: NodeID, digest: UInt64 = 1, source: NodeID? = nil) throws {
        let deletions = try self.view.deletions(
            DeletionsQuery(node: node, after: nil, limit: 99, isDiskFull: false))
        try self.group.apply(
            AnyCommand(ConfirmDeletions(node: node, chunks: deletions.chunks.items)))
        for copy in try self.pending(node) {
            let digests = (copy.coded?.coding?.code.fragments ?? []).map { _ in
                FragmentDigest(high: 0, low: digest)
            }
            let evidence = [
                copy.key: CodingEvidence(
                    digests: digests, source: source == node ? NodeID(9) : source ?? node)
            ]
            try self.group.apply(
                AnyCommand(
                    ConfirmCopies(
                        node: node, asOf: self.group.index, chunks: [copy.key], evidence: evidence))
            )
        }
    }

    private func pending(_ node: NodeID) throws -> [PendingCopy] {
        let query = PendingCopiesQuery(node: node, after: nil, limit: 99)
        return try query.answer(from: self.view).found?.copies.items ?? []
    }

    private func settle(without absent: NodeID? = nil, source: NodeID? = nil) throws {
        for _ in 0..<6 {
            try self.plan()
            for node in self.layout.nodes where node.id != absent {
                try self.work(node.id, source: source)
            }
        }
    }

    private func expectSettled() throws {
        for (key, row) in try self.rows {
            let homes =
                self.layout.coding == nil
                ? self.layout.homes(of: key.name) : self.layout.fragmentHomes(of: key.name)
            expectEqual(row.records.flatMap(\.holders).sorted(), homes)
            #expect(row.records.allSatisfy { $0.repair == nil })
        }
        var count = RepairCount()
        if self.layout.coding != nil {
            (count.chunksCoded, count.bytesCoded) = (4, 36)
            count.codedDiskBytes = self.layout.coding?.policy == Self.policy ? 60 : 64
        }
        try expectEqual(self.group.ledger.count, count)
    }

    @Test func `copies stay until the last fragment is confirmed, and an encoding times out`()
        throws
    {
        try self.settle(without: self.layout.fragmentHomes(of: try self.rows[0].key.name)[0])
        let row = try self.rows[0].row
        #expect(
            row.holders.count == 3 && row.repair == nil
                && row.fragments.flatMap(\.holders).count == 4)
        #expect(try self.group.ledger.isSettled(by: self.layout.version))
        try self.plan(after: .seconds(3_601))
        try expectNil(self.rows[0].row.coding)
    }

    @Test func `homes that disagree abandon the conversion`() throws {
        try self.plan()
        for node in self.layout.nodes {
            try self.work(node.id, digest: UInt64(node.id.rawValue % 2))
        }
        #expect(try self.rows.allSatisfy { $0.row.coding == nil && $0.row.holders.count == 3 })
        try self.settle()
        try self.expectSettled()
    }

    @Test func `fragments from a single source don't count, even if it names another`() throws {
        try self.settle(source: NodeID(1))
        #expect(
            try self.rows.allSatisfy { $0.row.verifiedCoding == nil && $0.row.holders.count == 3 })
    }

    @Test func `a rebuilt fragment with another digest doesn't count`() throws {
        try self.settle()
        let (key, row) = try self.rows[0]
        let node = row[Self.ids[4]].holders[0]
        try self.group.apply(AnyCommand(ReportBadCopy(chunk: key.with(Self.ids[4]), node: node)))
        try self.work(node, digest: 2)
        try expectEqual(self.rows[0].row.margin, 1)
        try expectEqual(self.group.ledger.count.copiesPending, 1)
    }

    @Test func `a lost fragment doesn't count as saved space`() throws {
        try self.settle()
        let (key, row) = try self.rows[0]
        let node = row[Self.ids[4]].holders[0]
        try self.group.apply(AnyCommand(ReportBadCopy(chunk: key.with(Self.ids[4]), node: node)))
        try expectEqual(self.group.ledger.count.codedDiskBytes, 60)
    }

    @Test func `conversions are limited in number, and wait for repairs`() throws {
        self.settings.maxConversions = 3
        try self.plan()
        try expectEqual(self.group.ledger.count.chunksConverting, 3)
        self.settings.maxConversions = 4
        let (key, row) = try self.rows[2]
        for node in row.holders.prefix(2) {
            try self.group.apply(AnyCommand(ReportBadCopy(chunk: key, node: node)))
            try expectEqual(self.pending(node).first?.key, key)
        }
        try self.plan()
        try expectEqual(self.group.ledger.count.chunksConverting, 3)
    }

    @Test func `a conversion counts against the limit until the copies are deleted`() throws {
        self.settings.maxConversions = 1
        try self.plan()
        for node in self.layout.nodes { try self.work(node.id) }
        try self.plan()
        try expectEqual(self.rows.map(\.row.coding?.phase), [.coded, nil, nil, nil])
    }

    @Test func `a lost chunk doesn't keep the others from being decoded`() throws {
        try self.settle()
        let (key, row) = try self.rows[0]
        for id in Self.ids.prefix(3) {
            try self.group.apply(
                AnyCommand(ReportBadCopy(chunk: key.with(id), node: row[id].holders[0])))
        }
        self.settings.maxConversions = 1
        self.layout = try LayoutPlan.layout(after: self.layout, coding: nil)
        try self.plan()
        try expectEqual(self.rows.map { $0.row.coding?.since != nil }, [true, true, false, false])
    }

    @Test func `a row that breaks an invariant is refused`() throws {
        try self.plan()
        let encoding = try self.rows[0].row
        try self.settle()
        let (coded, ids) = (try self.rows[0].row, Self.ids)
        let edits: [(ChunkRow, (inout ChunkRow) -> Void)] = [
            (coded, { $0[ids[0]].holders = [] }), (coded, { $0.coding = nil }),
            (encoding, { $0.holders = [] }), (encoding, { $0.holders.removeLast() }),
            (coded, { $0[ids[0]].holders = coded[ids[1]].holders }),
            (coded, { $0.coding?.digests[4] = FragmentDigest(high: 9, low: 9) }),
            (encoding, { $0.coding?.phase = .coded }), (encoding, { $0 = coded }),
        ]
        for (number, (before, edit)) in edits.enumerated() {
            var row = before
            edit(&row)
            #expect(!row.maySucceed(before), "edit \(number)")
        }
    }

    @Test(.ci, arguments: 1...12 as ClosedRange<UInt64>)
    func `any order of layouts, losses and strays is safe, and settles`(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<250 {
            let node = NodeID(.random(in: 1...7, using: &random))
            let (key, row) = try self.rows[Int.random(in: 0..<4, using: &random)]
            switch random.next() % 24 {
            case 0:
                var policy: CodingPolicy? = Bool.random(using: &random) ? Self.policy : nil
                if Bool.random(using: &random) { policy?.code = .twoPlusTwo }
                self.layout = try LayoutPlan.layout(after: self.layout, coding: policy)
            case 1:
                let state: NodeState = Bool.random(using: &random) ? .silent : .draining
                let nodes = self.layout.nodes.map { $0.with($0.id == node ? state : .active) }
                self.layout = try LayoutPlan.layout(after: self.layout, for: nodes)
            case 2:
                let keys = row.records.map { key.with($0.fragment) }
                try self.group.apply(AnyCommand(ReportBadCopy(chunks: keys, node: node)))
            case 3:
                let keys = [key, key.with(Self.ids.randomElement(using: &random))]
                try self.group.apply(AnyCommand(MarkChunksForDeletion(holder: node, chunks: keys)))
            case 4..<9: try self.plan()
            default: try self.work(node)
            }
        }
        try self.settle()
        try self.expectSettled()
    }
}
