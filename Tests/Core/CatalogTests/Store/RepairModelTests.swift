import Catalog
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing

/// Runs one group and its stores through layout changes, stale leaders and edges, delayed and
/// duplicated reports, lost copies and lost nodes. No referenced chunk may lose its last copy, and
/// each must end up on exactly its homes.
@Suite struct RepairModelTests {
    private struct World {
        var random: SeededGenerator
        let group: CatalogGroup
        var layout: UInt64 = 1
        /// The chunks on each remaining node's disk.
        var disks: [NodeID: Set<ChunkKey>]
        var isReferenced: [ChunkKey: Bool] = [:]
        /// Store reports that the network has delayed.
        var late: [AnyCommand] = []
        var figures: (moved: Int, lateReports: Int, refused: Int) = (0, 0, 0)

        init(seed: UInt64) throws {
            self.random = SeededGenerator(seed: seed)
            self.group = try CatalogGroup.withBucket()
            self.disks = Dictionary(uniqueKeysWithValues: (1...7).map { (NodeID($0), []) })
            try self.group.apply(operation: FollowLayout(layout: LayoutVersion(1)))
        }

        mutating func number(_ range: ClosedRange<Int>) -> Int {
            Int.random(in: range, using: &self.random)
        }

        var nodes: [NodeID] { self.disks.keys.sorted() }

        mutating func node() -> NodeID { self.nodes[self.number(0...self.disks.count - 1)] }

        /// Returns three pseudorandom nodes, depending on the layout and chunk.
        func homes(of key: ChunkKey, by layout: UInt64) -> [NodeID] {
            let ranked = self.nodes.sorted { a, b in
                func rank(_ node: NodeID) -> UInt64 {
                    // A node stays a home from one layout to the next more often than not.
                    let era = (layout + UInt64(node.rawValue)) / 5
                    return StableHash.mix(
                        StableHash.mix(key.name.low &+ era) &+ UInt64(node.rawValue))
                }
                return rank(a) < rank(b)
            }
            return ranked.prefix(3).sorted()
        }

        func copies(of key: ChunkKey) -> Int { self.disks.values.count { $0.contains(key) } }

        /// Returns whether a copy may be lost silently: two good ones remain, and no other is lost
        /// unnoticed. No protocol could survive losing all three.
        func canLose(_ key: ChunkKey) throws -> Bool {
            let holders = try self.row(key)?.holders ?? []
            return holders.count > 2
                && holders.allSatisfy { self.disks[$0]?.contains(key) ?? false }
        }

        func row(_ key: ChunkKey) throws -> ChunkRow? {
            try self.group.view.chunk(key.name, in: key.slot)
        }
    }

    /// Stores a chunk by the current or previous layout, sometimes using a stand-in.
    private static func write(_ counter: UInt64, in world: inout World) throws {
        let key = chunkKey(counter)
        let known = world.layout - UInt64(world.number(0...1)) * (world.layout > 1 ? 1 : 0)
        var holders = world.homes(of: key, by: known)
        let isAtHome = world.number(0...3) > 0
        if !isAtHome {
            let others = world.nodes.filter { !holders.contains($0) }
            holders[world.number(0...2)] = others[world.number(0...others.count - 1)]
        }
        for node in holders { world.disks[node]?.insert(key) }
        let chunk = chunk(counter, holders: holders)
        try world.group.send(
            put("\(counter)", chunks: [chunk], placedBy: LayoutVersion(isAtHome ? known : 0)))
        world.isReferenced[key] = true
    }

    /// Places some chunks as a leader would, possibly by the previous layout.
    private static func lead(_ world: inout World, isThorough: Bool = false) throws {
        let known = isThorough ? world.layout : max(1, world.layout - UInt64(world.number(0...1)))
        try world.group.apply(operation: FollowLayout(layout: LayoutVersion(known)))
        var chunks: [PlacedChunk] = []
        var uncounted: Set<NodeID> = []
        let page = try world.group.view.chunkRows(after: nil, limit: 1_000)
        expectNil(page.next)
        for (key, row) in page.items where isThorough || world.number(0...1) == 0 {
            chunks.append(PlacedChunk(key: key, homes: world.homes(of: key, by: known)))
            uncounted.formUnion(row.nodes.filter { world.disks[$0] == nil })
        }
        let place = PlaceChunks(
            layout: LayoutVersion(known), uncounted: uncounted.sorted(), chunks: chunks)
        let result = try world.group.apply(operation: place)
        if case .layoutChanged = result?.read(as: PlaceChunks.Outcome.self) {
            world.figures.refused += 1
        }
    }

    /// Confirms deletions on behalf of lost nodes, as the leader does.
    private static func confirmForLost(in world: inout World) throws {
        for node in (1...7).map({ NodeID($0) }) where world.disks[node] == nil {
            let list = DeletionsQuery(node: node, after: nil, limit: 100, isDiskFull: false)
            guard
                let page = try world.group.view.answer(AnyQuery(list)).found(
                    by: DeletionsQuery.self)
            else {
                continue
            }
            let confirm = ConfirmDeletions(node: node, chunks: page.chunks.items)
            try world.group.apply(operation: confirm)
        }
    }

    /// Carries out a store's deletions, then its pending copies.
    private static func work(_ node: NodeID, in world: inout World) throws {
        let deletions = DeletionsQuery(node: node, after: nil, limit: 100, isDiskFull: false)
        guard
            let page = try world.group.view.answer(AnyQuery(deletions)).found(
                by: DeletionsQuery.self)
        else {
            Issue.record("no deletions")
            return
        }
        world.disks[node]?.subtract(page.chunks)
        try Self.deliver(
            AnyCommand(ConfirmDeletions(node: node, chunks: page.chunks.items)), in: &world)
        let list = PendingCopiesQuery(node: node, after: nil, limit: world.number(1...20))
        guard
            let copies = try world.group.view.answer(AnyQuery(list)).found(
                by: PendingCopiesQuery.self)
        else {
            Issue.record("no copies")
            return
        }
        var made: [ChunkKey] = []
        for copy in copies.copies {
            let isHere = world.disks[node]?.contains(copy.key) ?? false
            let hasSource = copy.sources.contains { world.disks[$0]?.contains(copy.key) ?? false }
            guard isHere || hasSource else { continue }
            if !isHere { world.figures.moved += 1 }
            world.disks[node]?.insert(copy.key)
            made.append(copy.key)
        }
        try Self.deliver(
            AnyCommand(ConfirmCopies(node: node, asOf: copies.asOf, chunks: made)), in: &world)
    }

    /// Delivers a store's report immediately, later, or both.
    private static func deliver(_ report: AnyCommand, in world: inout World) throws {
        let fate = world.number(0...5)
        if fate > 0 { try world.group.apply(operation: report) }
        if fate < 2 { world.late.append(report) }
    }

    private static func injectFailure(_ world: inout World) throws {
        let node = world.node()
        switch world.number(0...3) {
        case 0:
            // A disk loses a chunk, and a reader usually notices.
            let keys = (world.disks[node] ?? []).sorted()
            guard let key = try keys.first(where: { try world.canLose($0) }) else { return }
            world.disks[node]?.remove(key)
            if world.number(0...2) > 0 {
                try world.group.send(ReportBadCopy(chunk: key, node: node))
            }
        case 1:
            // A mistaken or malicious reader reports a good copy as bad.
            let keys = world.isReferenced.keys.sorted()
            guard !keys.isEmpty else { return }
            let key = keys[world.number(0...keys.count - 1)]
            try world.group.send(ReportBadCopy(chunk: key, node: node))
        case 2:
            guard world.disks.count > 5,
                try (world.disks[node] ?? []).allSatisfy({ try world.canLose($0) })
            else { return }
            world.disks[node] = nil
            world.layout += 1
        default: world.layout += 1
        }
    }

    private static func check(_ world: World) throws {
        var count = RepairCount()
        for (key, isReferenced) in world.isReferenced {
            let row = unwrap(try world.row(key))
            if isReferenced { #expect(world.copies(of: key) > 0, "\(key) is lost: \(row)") }
            for node in world.nodes where row.repair?.pendingCopies.contains(node) ?? false {
                #expect(!row.holders.contains(node))
            }
            guard let repair = row.repair, row.isLive else { continue }
            if repair.isUnplaced { count.chunksUnplaced += 1 }
            if row.holders.isEmpty {
                count.chunksWithoutCopy += repair.pendingCopies.isEmpty ? 0 : min(row.references, 1)
            } else {
                count.copiesPending += UInt64(repair.pendingCopies.count)
                count.bytesPending += 116 * UInt64(repair.pendingCopies.count)
                if row.holders.count == 1, !repair.pendingCopies.isEmpty {
                    count.chunksWithOneCopy += 1
                }
            }
        }
        try expectEqual(world.group.view.repairLedger().count, count)
    }

    @Test(.full, arguments: 1...12 as ClosedRange<UInt64>)
    func `no chunk loses its last copy, and each ends up on its homes`(seed: UInt64)
        throws
    {
        var world = try World(seed: seed)
        var counter: UInt64 = 0
        for round in 0..<600 {
            world.group.pass(.milliseconds(world.number(0...2_000)))
            switch world.number(0...9) {
            case 0:
                counter += 1
                try Self.write(counter, in: &world)
            case 1: try Self.injectFailure(&world)
            case 2, 3, 4: try Self.lead(&world)
            case 5 where !world.late.isEmpty:
                let report = world.late.remove(at: world.number(0...world.late.count - 1))
                try world.group.apply(operation: report)
                world.figures.lateReports += 1
            default: try Self.work(world.node(), in: &world)
            }
            if round % 10 == 0 { try Self.check(world) }
        }
        try Self.settle(&world)
        #expect(world.figures.moved > 20 && world.figures.lateReports > 5)
        #expect(world.figures.refused > 0, "no leader knew an old layout")
    }

    /// Runs without faults until repair converges. Scrubbing finds lost copies, and stores report
    /// stray ones.
    private static func settle(_ world: inout World) throws {
        world.late = []
        for key in world.isReferenced.keys.sorted() {
            for node in world.nodes where !(world.disks[node]?.contains(key) ?? false) {
                try world.group.send(ReportBadCopy(chunk: key, node: node))
            }
        }
        for _ in 0..<12 {
            try Self.lead(&world, isThorough: true)
            try Self.confirmForLost(in: &world)
            for node in world.nodes {
                try Self.work(node, in: &world)
                let mark = MarkChunksForDeletion(
                    holder: node, chunks: (world.disks[node] ?? []).sorted())
                try world.group.apply(operation: mark)
            }
            for report in world.late { try world.group.apply(operation: report) }
            world.late = []
        }
        for key in world.isReferenced.keys.sorted() {
            let homes = world.homes(of: key, by: world.layout)
            let row = unwrap(try world.row(key))
            #expect(row.holders == homes && row.repair == nil, "\(row)")
            expectEqual(world.nodes.filter { world.disks[$0]?.contains(key) ?? false }, homes)
        }
        try expectEqual(world.group.view.repairLedger().count, RepairCount())
        for queue in [ChunkQueue.unplaced, .underReplicated] {
            try expectEqual(
                world.group.view.oldest(in: queue, through: world.group.time, limit: 1), [])
        }
    }
}
