import Catalog
import ChunkProtocol
import Health
import MetaNode
import Placement
import Primitives
import TestSupport
import Testing

/// The stores of the next layout. Nodes are numbered from 1.
struct LayoutPlanTests {
    private static func record(_ id: UInt32, _ state: NodeState = .active) -> NodeRecord {
        NodeRecord(
            descriptor: NodeDescriptor(id: NodeID(id), zone: "z\(id % 3)", state: state),
            address: "h:\(id)", roles: .all)
    }

    private static func layout(_ states: [NodeState]) throws -> Layout {
        try LayoutBuilder.build(
            version: LayoutVersion(1),
            nodes: states.enumerated().map { Self.record(UInt32($0 + 1), $1).descriptor },
            partitionBits: 4)
    }

    /// Returns the node states of the next layout, or `nil` if nothing changes.
    private static func plan(
        _ before: [NodeState], _ records: [NodeState], heard: [UInt32] = [], silent: [UInt32] = []
    ) throws -> [NodeState]? {
        let layout = try Self.layout(before)
        let records = records.enumerated().map { Self.record(UInt32($0 + 1), $1) }
        return LayoutPlan.nodes(
            after: layout, for: records, diskBytes: Self.disks(heard.map { ($0, 100) }),
            silent: Set(silent.map { NodeID($0) }))?.map(\.state)
    }

    private static func disks(_ sizes: [(id: UInt32, gibibytes: UInt64)]) -> [NodeID: UInt64] {
        Dictionary(uniqueKeysWithValues: sizes.map { (NodeID($0.id), $0.gibibytes << 30) })
    }

    private static let five = [NodeState](repeating: .active, count: 5)
    private static let six = five + [.active]

    @Test func `nothing changes while all is well`() throws {
        try expectNil(Self.plan(Self.five, Self.five))
    }

    @Test func `a new store gets its share once it has been seen`() throws {
        try expectNil(Self.plan(Self.five, Self.six))
        try expectEqual(Self.plan(Self.five, Self.six, heard: [6]), Self.six)
    }

    @Test func `a store that is drained or removed loses its share`() throws {
        let drained: [NodeState] = Self.five.dropLast() + [.draining]
        try expectEqual(Self.plan(Self.five, drained), drained)
        let removed: [NodeState] = Self.five.dropLast() + [.removed]
        try expectEqual(Self.plan(Self.five, removed, heard: [5]), removed)
    }

    @Test func `an unreachable store loses its share until it returns`() throws {
        let without: [NodeState] = Self.five.dropLast() + [.silent]
        try expectEqual(Self.plan(Self.five, Self.five, silent: [5]), without)
        try expectNil(Self.plan(without, Self.five))
        try expectNil(Self.plan(without, Self.five, silent: [5]))
        try expectEqual(Self.plan(without, Self.five, heard: [5]), Self.five)
    }

    @Test func `replaced stores lose their shares, however many they are`() throws {
        let layout = try Self.layout([.active, .active, .silent, .silent, .active])
        let nodes = LayoutPlan.nodes(
            after: layout, for: (UInt32(1)...6).map { Self.record($0) },
            diskBytes: Self.disks([(6, 100)]), silent: [],
            replaced: [NodeID(3), NodeID(4), NodeID(5)])
        let expected: [NodeState]? = [.active, .active, .silent, .silent, .silent, .active]
        expectEqual(nodes?.map(\.state), expected)
    }

    @Test func `unreachable stores keep their shares if too few others remain`() throws {
        let three = [NodeState](repeating: .active, count: 3)
        try expectNil(Self.plan(three, three, silent: [3]))
        try expectNil(Self.plan(Self.six, Self.six, silent: [4, 5, 6]))
        try expectEqual(
            Self.plan(Self.six, Self.six, silent: [5, 6]),
            Self.six.dropLast(2) + [.silent, .silent])
    }

    /// Returns the next layout's weights for these disk sizes in GiB, or `nil` if nothing changes.
    private static func weights(
        after layout: Layout, _ sizes: [UInt64?], states: [NodeState]? = nil
    ) -> [UInt32]? {
        let records = sizes.indices.map { Self.record(UInt32($0 + 1), states?[$0] ?? .active) }
        let known = sizes.enumerated().compactMap { place, size in
            size.map { (UInt32(place + 1), $0) }
        }
        return LayoutPlan.nodes(
            after: layout, for: records, diskBytes: Self.disks(known), silent: [])?.map(\.weight)
    }

    @Test func `shares follow the sizes of disks`() throws {
        let layout = try Self.layout(Self.five)
        expectNil(Self.weights(after: layout, [500, 500, 500, 500, 500]))
        expectNil(Self.weights(after: layout, [500, 500, 500, 500, 530]), "hardly larger")
        let desired = [500, 500, 500, 500, 1_000] as [UInt64]
        expectEqual(Self.weights(after: layout, desired), [500, 500, 500, 500, 1_000])
        let next = try LayoutPlan.layout(
            after: layout,
            for: try #require(
                LayoutPlan.nodes(
                    after: layout, for: (1...5).map { Self.record($0) },
                    diskBytes: Self.disks(desired.enumerated().map { (UInt32($0 + 1), $1) }),
                    silent: [])))
        let copies = next.copies.map(\.partitionCount)
        expectEqual(copies, [8, 5, 16, 8, 11], "of 16 in each zone, one of which it shares")
        expectNil(Self.weights(after: next, desired))
    }

    @Test(arguments: [1, 1_024] as [UInt64])
    func `a slightly larger disk counts while space is short`(unit: UInt64) throws {
        let (layout, records) = (try Self.layout(Self.five), (1...5).map { Self.record($0) })
        var sizes: [NodeID: UInt64] = [:]
        for record in records { sizes[record.id] = (500 * unit) << 20 }
        sizes[NodeID(5)] = (530 * unit) << 20
        let nodes = LayoutPlan.nodes(
            after: layout, for: records, diskBytes: sizes, silent: [], isNearlyFull: true)
        expectEqual(nodes?.map(\.weight), [500, 500, 500, 500, 530])
    }

    @Test func `a store lacks space for what its zone or a code forces on it`() throws {
        let layout = try LayoutPlan.layout(
            after: try Self.layout(Self.five), coding: CodingPolicy(code: .threePlusTwo))
        var spaces: [NodeID: ChunkSpace] = [:]
        for node in layout.nodes { spaces[node.id] = ChunkSpace(usedBytes: 10, usableBytes: 90) }
        func lacking(_ total: UInt64, coded: UInt64) -> [NodeID: UInt64] {
            LayoutPlan.shortfalls(in: layout, totalBytes: total, codedBytes: coded, spaces: spaces)
        }
        expectEqual(lacking(120, coded: 0), [NodeID(3): 30], "it is alone in its zone")
        expectEqual(lacking(270, coded: 270).count, 0)
        expectEqual(lacking(273, coded: 273).count, 5)
    }

    @Test func `a store of unknown disk size keeps its share`() throws {
        let layout = try Self.layout(Self.five)
        expectNil(Self.weights(after: layout, [500, 500, nil, 500, 500]))
        expectNil(Self.weights(after: layout, [nil, nil, nil, nil, nil]))
        expectEqual(
            Self.weights(after: layout, [500, 500, nil, 500, 500, 250]),
            [500, 500, 500, 500, 500, 250])
        // A new store waits until it has reported its size.
        expectNil(Self.weights(after: layout, [500, 500, 500, 500, 500, nil]))
    }

    @Test func `no layout with two stores is planned`() throws {
        try expectNil(Self.plan([.active], [.active, .active], heard: [2]))
        try expectEqual(
            Self.plan([.active], [.active, .active, .active], heard: [2, 3]),
            [.active, .active, .active])
    }

    @Test func `if one of three stores is lost, its copies stay pending until another joins`()
        throws
    {
        let three = [NodeState](repeating: .active, count: 3)
        let two: [NodeState] = [.active, .active, .removed]
        try expectEqual(Self.plan(three, two), two)
        let before = try Self.layout(three)
        let left = two.enumerated().map { Self.record(UInt32($0 + 1), $1).descriptor }
        let between = try LayoutPlan.layout(after: before, for: left)
        #expect(between.version == LayoutVersion(2) && between.assignment == before.assignment)
        // The next change does not wait, however many copies are pending.
        let next = left + [Self.record(4).descriptor]
        #expect(LayoutPlan.isUrgent(next, after: between))
        let after = try LayoutPlan.layout(after: between, for: next)
        expectEqual(Set(after.homeSets.joined()), Set([1, 2, 4].map { NodeID($0) }))
    }

    @Test func `a change after a loss of copies is urgent`() throws {
        let layout = try Self.layout(Self.five)
        func isUrgent(_ state: NodeState) -> Bool {
            LayoutPlan.isUrgent(
                (1...5).map { Self.record($0, $0 == 5 ? state : .active).descriptor },
                after: layout)
        }
        #expect([.silent, .removed].allSatisfy(isUrgent))
        #expect(!isUrgent(.draining) && !isUrgent(.active))
    }

    @Test(arguments: [NodeState.silent, .draining])
    func `a returning store gets its old partitions, unless something else changed`(
        state: NodeState
    ) throws {
        let former = try Self.layout(Self.six)
        let without = try LayoutPlan.layout(
            after: former, for: former.nodes.dropLast() + [former.nodes[5].with(state)])
        #expect(LayoutPlan.canRestore(former, for: former.nodes, after: without))
        let next = try LayoutPlan.layout(after: without, for: former.nodes, restoring: former)
        expectEqual(next.version, LayoutVersion(3))
        #expect(next.homeSets == former.homeSets && next.assignment == former.assignment)
        let grown = former.nodes + [Self.record(7).descriptor]
        for nodes in [without.nodes, grown, former.nodes.map { $0.with(zone: "a") }] {
            #expect(!LayoutPlan.canRestore(former, for: nodes, after: without))
        }
    }

    @Test(arguments: ["aaabbb", "abbabb", "abbbbb", "aabbcc", "abcccc"])
    func `copies follow a change of zones`(zones: String) throws {
        let before = try Self.layout(Self.six)
        let nodes = zip(before.nodes, zones).map { $0.with(zone: "\($1)") }
        let after = try LayoutPlan.layout(after: before, for: nodes)
        #expect(after.homeSets.allSatisfy { after.zones(of: $0).count == Set(zones).count })
    }

    @Test(
        arguments: [(100, 84, 120), (100, 86, 100), (140, 86, 140)] as [(UInt64, UInt64, UInt32)])
    func `a store keeps its weight while its other disks can take the refill`(
        size: UInt64, share: UInt64, expected: UInt32
    ) {
        let status = StoreStatus(
            chunks: 1, sealedBytes: 70 << 30, segments: 1, freeBytes: (size - 70) << 30,
            diskBytes: size << 30)
        let weight = LayoutPlan.capacity(after: 120, of: status, shareBytes: Double(share << 30))
        expectEqual(weight, expected)
    }

    @Test func `absence doesn't count during a pause, or while the whole zone is absent`() {
        var (plan, records) = (OutagePlan(), (1...6).map { Self.record($0) })
        records[1] = NodeRecord(
            descriptor: records[1].descriptor, address: "h:2", roles: .all,
            pausedUntil: Timestamp(milliseconds: 100_000))
        func overdue(_ absent: [UInt32], at seconds: Int64) -> [UInt32] {
            plan.overdue(
                among: records, absent: Set(absent.map { NodeID($0) }), for: .seconds(10),
                at: Instant(nanoseconds: 0) + .seconds(seconds),
                date: Timestamp(milliseconds: seconds * 1_000)
            ).map(\.rawValue).sorted()
        }
        expectEqual(overdue([1, 2, 3], at: 0), [])
        expectEqual(overdue([1, 2, 3, 4], at: 50), [3], "nodes 1 and 4 are a zone")
        expectEqual(overdue([1, 2], at: 100), [])
        expectEqual(overdue([1, 2], at: 110), [1, 2])
    }
}
