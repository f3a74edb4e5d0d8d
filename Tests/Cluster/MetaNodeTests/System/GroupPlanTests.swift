import Catalog
import MetaNode
import Placement
import Primitives
import TestSupport
import Testing

/// Runs `GroupPlan` and `VoterPlan` on a model in which every step succeeds at once.
struct GroupPlanTests {
    private static let limit: UInt64 = 16_000

    private var table = GroupTable(
        version: 1,
        dividingSlotsAmong: (0...1).map {
            GroupDescriptor(
                id: GroupID($0), voters: (1...5).map { NodeID($0) }, preferredLeader: NodeID(1))
        })
    private var nodes = Self.records("aabbc")
    private var down: Set<NodeID> = []
    private var freeBytes = UInt64.max
    private var full: NodeID?
    private var shortages: [NodeID: String] = [:]
    private var maySplit = true
    private var minSets = 1
    private var measure: (SlotRange) -> UInt64 = { UInt64($0.count) }
    private var steps: [GroupPlan.Step] = []

    private static func records(_ zones: String) -> [NodeRecord] {
        zones.enumerated().map {
            NodeRecord(
                descriptor: NodeDescriptor(id: NodeID(UInt32($0 + 1)), zone: "\($1)"),
                address: "h:1", roles: .all)
        }
    }

    private mutating func fill(_ slots: [UInt16: UInt64]) {
        self.measure = { range in
            slots.filter { range.contains(Slot(rawValue: $0.key)) }.values.reduce(0, +)
        }
    }

    private var sizes: [GroupSize] {
        (self.table.groups.dropFirst() + [self.table.newGroup].compactMap { $0 }).map { group in
            GroupSize(
                group: group.id,
                parts: GroupSize.parts(
                    of: self.table.ranges(of: group.id), limitBytes: Self.limit,
                    measure: self.measure), voters: group.voters)
        }
    }

    private var sets: [[UInt32]] { self.table.voterSets.map { $0.map(\.rawValue) } }

    private func plan(_ sizes: [GroupSize]? = nil) -> GroupPlan {
        var reports: [NodeID: GroupSizes] = [:]
        for node in self.nodes where !self.down.contains(node.id) {
            reports[node.id] = GroupSizes(
                freeBytes: node.id == self.full ? 0 : self.freeBytes,
                groups: reports.isEmpty ? sizes ?? self.sizes : [],
                shortage: self.shortages[node.id])
        }
        return GroupPlan(
            self.table, self.nodes, reports, limitBytes: Self.limit, maySplit: self.maySplit,
            minSets: self.minSets)
    }

    /// Adds nodes to a cluster whose disks are more than half full.
    private mutating func grow(to zones: String) {
        self.settle()
        (self.nodes, self.freeBytes) = (Self.records(zones), 31_000)
    }

    private mutating func settle() {
        self.steps = []
        let seen = Set(self.nodes.map(\.id)).subtracting(self.down)
        for _ in 0..<5_000 {
            if let next = VoterPlan.next(
                after: self.table, for: self.nodes, silent: self.down, seen: seen)
            {
                self.table = next
                continue
            }
            guard let step = self.plan().next() else { return }
            self.steps.append(step)
            self.table = step.table
            guard let first = step.moves.first, let last = step.moves.last?.slots.last else {
                continue
            }
            let rest = self.table.slots.map { run -> SlotAssignment in
                guard run.slots.contains(last) else { return run }
                let slots =
                    run.slots.last == last
                    ? SlotRange(
                        first: run.slots.first, last: Slot(rawValue: first.slots.first.rawValue - 1)
                    ) : SlotRange(first: Slot(rawValue: last.rawValue + 1), last: run.slots.last)
                return SlotAssignment(slots: slots, group: run.group)
            }
            let moved = SlotAssignment(
                slots: SlotRange(first: first.slots.first, last: last), group: first.to)
            self.table = GroupTable(
                version: step.table.version, groups: step.table.groups, slots: rest + [moved])
        }
        Issue.record("the plans never reach a fixed point")
    }

    @Test mutating func `groups are halved in small steps until they fit`() {
        self.settle()
        expectEqual(self.sizes.map(\.sizeBytes), Array(repeating: 8_192, count: 8))
        expectEqual(self.steps[1].moves.map(\.slots.count), Array(repeating: 2_048, count: 16))
    }

    @Test mutating func `a split that runs out of space says so, and lets a new set take groups`() {
        self.grow(to: "aabbcaabbc")
        let (from, to, epoch) = (GroupID(1), GroupID(2), self.table.epoch)
        self.table.moves = [
            SlotMove(
                id: epoch, slots: self.table.ranges(of: from)[0], from: from, to: to, attempt: epoch
            )
        ]
        #expect(self.plan().problem == nil && self.plan().next() == nil)
        self.full = NodeID(3)
        expectEqual(self.plan().problem, "node 3 lacks metadata disk space to split group 1")
        expectEqual(self.plan().next()?.table.voterSets.count, 2)
    }

    @Test mutating func `a voter that is replaced during a founding leaves one set`() throws {
        self.nodes = Self.records("aabbcc")
        self.table = try #require(self.plan().next()).table
        self.table = try #require(
            VoterPlan.next(after: self.table, for: self.nodes, silent: [NodeID(5)]))
        self.settle()
        #expect(self.sets == [[1, 2, 3, 4, 6]] && self.sizes.count == 8)
    }

    @Test mutating func `halves are equal in bytes, not in slots`() {
        self.fill([1: 5_000, 2: 5_000, 3: 5_000, 60_000: 5_000])
        self.settle()
        expectEqual(self.sizes.map(\.sizeBytes), [10_000, 10_000])
    }

    @Test mutating func `a huge slot stays, and only sizable neighbors leave`() {
        self.fill([5: 3_000, 900: 90_000, 901: 1_000])
        self.settle()
        expectEqual(self.sizes.map(\.sizeBytes), [91_000, 3_000])
        self.freeBytes = 0
        expectNil(self.plan().problem)
    }

    @Test mutating func `a size from before a split causes no second one`() {
        let stale = self.sizes
        self.settle()
        expectNil(self.plan(stale).next())
    }

    @Test mutating func `nothing moves to a set that lacks space, or while slots move`() {
        self.freeBytes = 100_000
        expectEqual(self.plan().problem, "node 1 lacks metadata disk space to split group 1")
        expectNil(self.plan().next())
        self.freeBytes = .max
        self.table.moves = [
            SlotMove(id: Epoch(2), slots: .all, from: GroupID(1), to: GroupID(2), attempt: Epoch(2))
        ]
        expectNil(self.plan().next())
    }

    @Test mutating func `a group that never gets ready is abandoned, and its ID is not reused`()
        throws
    {
        let sizes = self.sizes
        self.table = try #require(self.plan().next()).table
        #expect(self.plan(sizes).next() == nil && !self.table.hasAbandoned(GroupID(2)))
        self.table = try #require(self.plan(sizes).next(isOverdue: true)).table
        expectEqual((1...3).map { self.table.hasAbandoned(GroupID($0)) }, [false, true, false])
        expectEqual(self.plan().next()?.table.newGroup?.id, GroupID(3))
    }

    @Test(arguments: [("aabb", 1), ("aaabb", 1), ("aabbc", 2), ("abcabcabcabc", 3)])
    mutating func `five standbys form a set if it survives the loss of a zone`(
        zones: String, count: Int
    ) {
        self.grow(to: "aabbc" + zones)
        self.settle()
        expectEqual(self.sets.count, count)
        expectEqual(Set(self.sets.joined()).count, self.sets.count * 5)
    }

    @Test mutating func `a new set gets its share of the bytes, and small changes move nothing`() {
        let slots: [UInt16: UInt64] = [
            1: 15_000, 2: 15_000, 3: 15_000, 4: 9_000, 5: 9_000, 6: 9_000,
        ]
        self.fill(slots)
        self.grow(to: "aabbcaabbc")
        self.freeBytes = 60_000
        expectNil(self.plan(Array(self.sizes.dropLast())).next(), "a size is unknown")
        self.settle()
        expectEqual(
            self.sizes.filter { $0.voters.contains(NodeID(6)) }.map(\.sizeBytes),
            [
                15_000, 15_000,
            ])
        self.fill(slots.mapValues { $0 == 9_000 ? 7_000 : 16_000 })
        expectNil(self.plan().next())
    }

    @Test mutating func `a set borrows for a drained node but not a silent one, and gives it back`()
    {
        self.grow(to: "aabbcaabbc")
        self.settle()
        self.down = [NodeID(10)]
        self.settle()
        expectEqual(self.sets, [[1, 2, 3, 4, 5], [6, 7, 8, 9, 10]])
        self.nodes[9] = self.nodes[9].with(.draining)
        self.settle()
        expectEqual(self.sets, [[1, 2, 3, 4, 5], [5, 6, 7, 8, 9]])
        self.nodes += Self.records("aabbcaabbcc").suffix(1)
        self.settle()
        expectEqual(self.sets, [[1, 2, 3, 4, 5], [6, 7, 8, 9, 11]])
    }

    @Test(arguments: [1, 2])
    mutating func `metadata that fits one set gets another only on request`(count: Int) {
        (self.nodes, self.minSets) = (Self.records("aabbcabcdeabcdea"), count)
        self.settle()
        expectEqual(self.sets.count, count)
    }

    @Test mutating func `two sets borrow different nodes`() {
        self.grow(to: "abcdeabcdeabcde")
        self.settle()
        for place in [9, 14] { self.nodes[place] = self.nodes[place].with(.draining) }
        self.settle()
        let shares = Dictionary(grouping: self.sets.joined()) { $0 }.values.map(\.count)
        #expect(self.sets.map(\.count) == [5, 5, 5] && shares.max() == 2)
    }

    @Test mutating func `the last standbys stay until a split needs them`() {
        self.settle()
        (self.measure, self.shortages) = ({ UInt64($0.count) * 2 }, [NodeID(2): "memory"])
        expectEqual(self.plan().problem, "node 2 lacks memory to split group 1")
        self.nodes = Self.records("aabbcaabbc")
        expectNil(self.plan().problem)
        expectEqual(self.plan().next()?.table.newGroup?.voters.first, NodeID(6))
        self.fill([:])
        expectNil(self.plan().next())
    }

    @Test mutating func `sixteen empty groups per set spread evenly, and a restore splits none`() {
        let voters = self.table.groups[0].voters
        self.table = GroupTable(
            version: 1,
            dividingSlotsAmong: (0...48).map { GroupDescriptor(id: GroupID($0), voters: voters) })
        (self.nodes, self.maySplit) = (Self.records("aabbcabcdeabcde"), false)
        self.fill([:])
        self.settle()
        let counts = Dictionary(grouping: self.table.groups, by: \.voters).values.map(\.count)
        expectEqual(counts.sorted(), [16, 16, 17])
        self.measure = { UInt64($0.count) * 100 }
        self.settle()
        #expect(self.table.groups.count == 49 && self.plan().problem == nil)
    }

    @Test(arguments: [false, true])
    mutating func `a move to a set that loses a node is undone`(hasChanged: Bool) throws {
        self.grow(to: "aabbcaabbc")
        let sizes = self.sizes
        self.table = try #require(self.plan().next()).table
        #expect(self.plan(sizes).awaited == nil && self.plan(sizes).next(isOverdue: true) == nil)
        self.down = [NodeID(10)]
        if hasChanged {
            self.nodes[0] = self.nodes[0].with(.draining)
            self.table = try #require(VoterPlan.next(after: self.table, for: self.nodes))
        }
        #expect(self.plan(sizes).awaited != nil && self.plan(sizes).next() == nil)
        self.table = try #require(self.plan(sizes).next(isOverdue: true)).table
        self.settle()
        #expect(self.sets.count == 1 && self.table.groups.flatMap(\.formerVoters).isEmpty)
    }

    @Test(arguments: 1...10 as ClosedRange<UInt64>)
    mutating func `the plans reach a fixed point whichever nodes leave and return`(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        (self.nodes, self.minSets) = (Self.records("aabbcabcabcabcabc"), 3)
        for _ in 0..<20 {
            let place = Int.random(in: 0..<12, using: &random)
            self.nodes[place] = self.nodes[place].with(
                Bool.random(using: &random) ? .active : .draining)
            self.down = [NodeID(UInt32.random(in: 1...12, using: &random))]
            self.settle()
            #expect(self.sets.allSatisfy { $0.count == 5 })
        }
    }

    @Test(.long) mutating func `one group grows into 512, spread evenly over 100 nodes`() {
        self.nodes = Self.records("aabbc" + String(repeating: "abcde", count: 19))
        self.measure = { UInt64($0.count) * 100 }
        self.settle()
        let counts = Dictionary(grouping: self.table.groups.dropFirst(), by: \.voters).values.map(
            \.count)
        #expect(counts.reduce(0, +) == 512 && counts.count == 20 && Set(counts) == [25, 26])
        let led = Dictionary(grouping: self.table.groups, by: \.preferredLeader).values.map(\.count)
        expectEqual(Set(led), [5, 6])
    }
}
