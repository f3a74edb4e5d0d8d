import Catalog
import CatalogNames
import OrderedStorage
import Placement
import Primitives
import Testing

/// One group, stores with disks of their own, and everything that can come between them: layouts that
/// change, leaders and edges that know an older one, words that arrive late or twice, disks that forget,
/// nodes that are lost. Whatever is proposed, no chunk that an object names may lose its last copy, and in
/// the end each is where the layout wants it, and nowhere else.
@Suite struct RepairModelTests {
    private struct World {
        var random: SeededGenerator
        let group: CatalogGroup
        var layout: UInt64 = 1
        /// Nodes that can be homes, and what each has on its disk.
        var disks: [NodeID: Set<ChunkKey>]
        var isNamed: [ChunkKey: Bool] = [:]
        /// What stores have said and the network still has.
        var late: [CatalogOperation] = []
        var figures: (moved: Int, lateWords: Int, refused: Int) = (0, 0, 0)

        init(seed: UInt64) throws {
            self.random = SeededGenerator(seed: seed)
            self.group = try CatalogGroup.withBucket()
            self.disks = Dictionary(uniqueKeysWithValues: (1...7).map { (NodeID($0), []) })
            try self.group.apply(operation: .followLayout(FollowLayout(layout: LayoutVersion(1))))
        }

        mutating func number(_ range: ClosedRange<Int>) -> Int {
            Int.random(in: range, using: &self.random)
        }

        var nodes: [NodeID] { self.disks.keys.sorted() }

        mutating func node() -> NodeID { self.nodes[self.number(0...self.disks.count - 1)] }

        /// Three of the nodes that there are, others for each layout and chunk.
        func homes(of key: ChunkKey, by layout: UInt64) -> [NodeID] {
            let ranked = self.nodes.sorted { a, b in
                func rank(_ node: NodeID) -> UInt64 {
                    // A node stays a home from one layout to the next more often than not.
                    let era = (layout + UInt64(node.rawValue)) / 5
                    return StableHash.mix(
                        StableHash.mix(key.name.counter &+ era) &+ UInt64(node.rawValue))
                }
                return rank(a) < rank(b)
            }
            return ranked.prefix(3).sorted()
        }

        func copies(of key: ChunkKey) -> Int { self.disks.values.count { $0.contains(key) } }

        /// Whether a copy may be lost without the row's knowledge: two good ones are left, and no other
        /// was lost so. Three at once no rule could survive.
        func canLose(_ key: ChunkKey) throws -> Bool {
            let holders = try self.row(key)?.holders ?? []
            return holders.count > 2
                && holders.allSatisfy { self.disks[$0]?.contains(key) ?? false }
        }

        func row(_ key: ChunkKey) throws -> ChunkRow? {
            try self.group.view.chunk(key.name, in: key.slot)
        }
    }

    /// An edge that knows the layout, or the one before, stores a chunk on homes and a stand-in.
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
        world.isNamed[key] = true
    }

    /// A leader, who may still know the layout before, holds some chunks against it.
    private static func lead(_ world: inout World, isThorough: Bool = false) throws {
        let known = isThorough ? world.layout : max(1, world.layout - UInt64(world.number(0...1)))
        try world.group.apply(operation: .followLayout(FollowLayout(layout: LayoutVersion(known))))
        var chunks: [PlacedChunk] = []
        var uncounted: Set<NodeID> = []
        let page = try world.group.view.chunkRows(after: nil, limit: 1_000)
        #expect(page.next == nil)
        for (key, row) in page.rows where isThorough || world.number(0...1) == 0 {
            chunks.append(PlacedChunk(key: key, homes: world.homes(of: key, by: known)))
            uncounted.formUnion(row.nodes.filter { world.disks[$0] == nil })
        }
        let place = PlaceChunks(
            layout: LayoutVersion(known), uncounted: uncounted.sorted(), chunks: chunks)
        let result = try world.group.apply(operation: .placeChunks(place))
        if case .layoutChanged = result?.read(as: PlaceChunks.Outcome.self) {
            world.figures.refused += 1
        }
    }

    /// What nodes that are lost will never confirm the leader confirms for them.
    private static func confirmForLost(in world: inout World) throws {
        for node in (1...7).map({ NodeID($0) }) where world.disks[node] == nil {
            let list = ListDeletions(node: node, after: nil, limit: 100, isDiskFull: false)
            guard
                let page = try world.group.view.answer(.deletions(list)).found(
                    by: DeletionsQuery.self)
            else {
                continue
            }
            let confirm = ConfirmDeletions(node: node, chunks: page.chunks)
            try world.group.apply(operation: .confirmDeletions(confirm))
        }
    }

    /// A store asks what to delete, does it, then what to copy, and does that.
    private static func work(_ node: NodeID, in world: inout World) throws {
        let deletions = ListDeletions(node: node, after: nil, limit: 100, isDiskFull: false)
        guard
            let page = try world.group.view.answer(.deletions(deletions)).found(
                by: DeletionsQuery.self)
        else {
            Issue.record("no deletions")
            return
        }
        world.disks[node]?.subtract(page.chunks)
        try Self.say(
            .confirmDeletions(ConfirmDeletions(node: node, chunks: page.chunks)), in: &world)
        let owed = ListOwedCopies(node: node, after: nil, limit: world.number(1...20))
        guard
            let copies = try world.group.view.answer(.owedCopies(owed)).found(
                by: OwedCopiesQuery.self)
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
        try Self.say(
            .confirmCopies(ConfirmCopies(node: node, asOf: copies.asOf, chunks: made)), in: &world)
    }

    /// What a store says arrives at once, or later, or both.
    private static func say(_ word: CatalogOperation, in world: inout World) throws {
        let fate = world.number(0...5)
        if fate > 0 { try world.group.apply(operation: word) }
        if fate < 2 { world.late.append(word) }
    }

    /// Something goes wrong.
    private static func harm(_ world: inout World) throws {
        let node = world.node()
        switch world.number(0...3) {
        case 0:
            // A disk forgets a chunk, and some reader finds out.
            let keys = (world.disks[node] ?? []).sorted()
            guard let key = try keys.first(where: { try world.canLose($0) }) else { return }
            world.disks[node]?.remove(key)
            if world.number(0...2) > 0 {
                try world.group.send(.fileBadCopy(FileBadCopy(chunk: key, node: node)))
            }
        case 1:
            // A reader, or whoever has its keys, complains for no reason.
            let keys = world.isNamed.keys.sorted()
            guard !keys.isEmpty else { return }
            let key = keys[world.number(0...keys.count - 1)]
            try world.group.send(.fileBadCopy(FileBadCopy(chunk: key, node: node)))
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
        for (key, isNamed) in world.isNamed {
            let row = unwrap(try world.row(key))
            if isNamed { #expect(world.copies(of: key) > 0, "\(key) is lost: \(row)") }
            for node in world.nodes where row.repair?.owing.contains(node) ?? false {
                #expect(!row.holders.contains(node))
            }
            guard let repair = row.repair, row.isLiving else { continue }
            if repair.isUnplaced { count.chunksUnplaced += 1 }
            if row.holders.isEmpty {
                count.chunksWithoutCopy += repair.owing.isEmpty ? 0 : 1
            } else {
                count.copiesOwed += UInt64(repair.owing.count)
                count.bytesOwed += 116 * UInt64(repair.owing.count)
                if row.holders.count == 1, !repair.owing.isEmpty { count.chunksWithOneCopy += 1 }
            }
        }
        #expect(try world.group.view.repairLedger().count == count)
    }

    @Test(arguments: 1...12 as ClosedRange<UInt64>)
    func `no chunk loses its last copy, and each comes to its homes in the end`(seed: UInt64)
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
            case 1: try Self.harm(&world)
            case 2, 3, 4: try Self.lead(&world)
            case 5 where !world.late.isEmpty:
                let word = world.late.remove(at: world.number(0...world.late.count - 1))
                try world.group.apply(operation: word)
                world.figures.lateWords += 1
            default: try Self.work(world.node(), in: &world)
            }
            if round % 10 == 0 { try Self.check(world) }
        }
        try Self.settle(&world)
        #expect(world.figures.moved > 20 && world.figures.lateWords > 5)
        #expect(world.figures.refused > 0, "no leader knew an old layout")
    }

    /// Nothing goes wrong any more: scrubbers find what disks forgot, and walks find what no row names.
    private static func settle(_ world: inout World) throws {
        world.late = []
        for key in world.isNamed.keys.sorted() {
            for node in world.nodes where !(world.disks[node]?.contains(key) ?? false) {
                try world.group.send(.fileBadCopy(FileBadCopy(chunk: key, node: node)))
            }
        }
        for _ in 0..<12 {
            try Self.lead(&world, isThorough: true)
            try Self.confirmForLost(in: &world)
            for node in world.nodes {
                try Self.work(node, in: &world)
                let claim = CondemnChunks(holder: node, chunks: (world.disks[node] ?? []).sorted())
                try world.group.apply(operation: .condemnChunks(claim))
            }
            for word in world.late { try world.group.apply(operation: word) }
            world.late = []
        }
        for key in world.isNamed.keys.sorted() {
            let homes = world.homes(of: key, by: world.layout)
            let row = unwrap(try world.row(key))
            #expect(row.holders == homes && row.repair == nil, "\(row)")
            #expect(world.nodes.filter { world.disks[$0]?.contains(key) ?? false } == homes)
        }
        #expect(try world.group.view.repairLedger().count == RepairCount())
        for queue in [ChunkQueue.unplaced, .lacking] {
            #expect(
                try world.group.view.oldest(in: queue, through: world.group.time, limit: 1) == [])
        }
    }
}
