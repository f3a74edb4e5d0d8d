import Catalog
import MetaNode
import Placement
import Primitives
import TestSupport
import Testing

struct VoterPlanTests {
    private static func nodes(
        _ zones: String, draining: [UInt32] = [], removed: [UInt32] = []
    ) -> [NodeRecord] {
        zones.enumerated().map { place, zone in
            let id = UInt32(place + 1)
            let state: NodeState =
                removed.contains(id) ? .removed : draining.contains(id) ? .draining : .active
            return NodeRecord(
                descriptor: NodeDescriptor(id: NodeID(id), zone: "\(zone)", state: state),
                address: "h:\(id)", roles: .all)
        }
    }

    private static func table(_ voters: [UInt32], leader: UInt32) -> GroupTable {
        GroupTable(
            version: 4,
            groups: (0...2).map {
                GroupDescriptor(
                    id: GroupID($0), voters: voters.map { NodeID($0) },
                    preferredLeader: NodeID(leader))
            }, slots: [])
    }

    /// The voters of every group, and its preferred leader, after the plan.
    private static func plan(
        _ table: GroupTable, _ nodes: [NodeRecord], silent: [UInt32] = []
    ) -> (voters: [UInt32], leaders: [UInt32?])? {
        let silent = Set(silent.map { NodeID($0) })
        guard let next = VoterPlan.next(after: table, for: nodes, silent: silent) else {
            return nil
        }
        expectEqual(next.version, table.version + 1)
        expectNil(
            VoterPlan.next(after: next, for: nodes, silent: silent),
            "a plan is carried out once")
        expectEqual(Set(next.groups.map(\.voters)).count, 1)
        return (
            next.groups[0].voters.map(\.rawValue), next.groups.map { $0.preferredLeader?.rawValue }
        )
    }

    @Test func `nothing changes while all is well`() {
        expectNil(Self.plan(Self.table([1, 2, 3, 4, 5], leader: 1), Self.nodes("aabbc")))
        expectNil(Self.plan(Self.table([1, 2, 3, 4, 5], leader: 1), Self.nodes("aabbcc")))
    }

    @Test(
        arguments: [
            // A voter drained, with a spare and without.
            ([1, 2, 3, 4, 5], "aabbcc", [2], [], [1, 3, 4, 5, 6]),
            ([1, 2, 3, 4, 5], "aabbc", [2], [], [1, 3, 4, 5]),
            // One lost; then another node comes.
            ([1, 2, 3, 4, 5], "aabbc", [], [5], [1, 2, 3, 4]),
            ([1, 2, 3, 4], "aabbcc", [], [5], [1, 2, 3, 4, 6]),
            // Of two spares the one in the zone that has fewer voters.
            ([1, 2, 3, 4, 5], "aabbcbc", [5], [], [1, 2, 3, 4, 7]),
            // Three nodes grow to five, not to four.
            ([1, 2, 3], "abca", [], [], nil),
            ([1, 2, 3], "abcab", [], [], [1, 2, 3, 4, 5]),
            // No other node exists.
            ([1], "a", [1], [], nil),
            // All voters leave, and spares exist.
            ([1, 2, 3], "abcabc", [1, 2, 3], [], [4, 5, 6]),
        ] as [([UInt32], String, [UInt32], [UInt32], [UInt32]?)])
    func `voters that leave are replaced`(
        voters: [UInt32], zones: String, draining: [UInt32], removed: [UInt32],
        expected: [UInt32]?
    ) {
        let nodes = Self.nodes(zones, draining: draining, removed: removed)
        expectEqual(Self.plan(Self.table(voters, leader: voters[0]), nodes)?.voters, expected)
    }

    @Test(
        arguments: [
            // Two are silent: with two spares, with one, with none, and with one that is silent
            // too.
            ([1, 2, 3, 4, 5], "aabbcca", [2, 5], [1, 3, 4, 6, 7]),
            ([1, 2, 3, 4, 5], "aabbcc", [2, 5], [1, 3, 4, 5, 6]),
            ([1, 2, 3, 4, 5], "aabbc", [2, 5], nil),
            ([1, 2, 3, 4, 5], "aabbcc", [2, 6], nil),
            // An unreachable node does not become a voter, and three don't grow to four.
            ([1, 2, 3], "abcab", [5], nil),
        ] as [([UInt32], String, [UInt32], [UInt32]?)])
    func `an unreachable voter is replaced only by a reachable node`(
        voters: [UInt32], zones: String, silent: [UInt32], expected: [UInt32]?
    ) {
        let plan = Self.plan(
            Self.table(voters, leader: voters[0]), Self.nodes(zones), silent: silent)
        expectEqual(plan?.voters, expected)
    }

    @Test func `leaving voters stay if no other node is reachable`() {
        let nodes = Self.nodes("abca", draining: [1, 2, 3])
        expectNil(Self.plan(Self.table([1, 2, 3], leader: 1), nodes, silent: [4]))
    }

    @Test func `a single node's leaderships are spread when the cluster grows`() {
        expectEqual(Self.plan(Self.table([1], leader: 1), Self.nodes("abc"))?.leaders, [2, 3, 1])
    }

    @Test func `a leaving node's leaderships are spread over the others`() {
        let nodes = Self.nodes("aabbc", draining: [1])
        let plan = Self.plan(Self.table([1, 2, 3, 4, 5], leader: 1), nodes)
        expectEqual(plan?.leaders, [2, 3, 4])
    }

    @Test(
        arguments: [
            ([1, 2, 3, 4, 5], "aaabbbc", [], [1, 2, 4, 5, 7]),
            ([1, 2, 3, 4, 5], "aaaaabbc", [], [1, 2, 6, 7, 8]),
            ([1, 2, 3], "aabc", [], [1, 3, 4]),
            ([1, 2, 3, 4, 5], "aaabbb", [], nil),
            // A node that may be down gets no vote, and is the first to lose one.
            ([1, 2, 3, 4, 5], "aaabbbc", [7], nil),
            ([1, 2, 3, 4, 5], "aaabbbc", [1], [2, 3, 4, 5, 7]),
        ] as [([UInt32], String, [UInt32], [UInt32]?)])
    func `voters are spread over the zones`(
        voters: [UInt32], zones: String, unseen: [UInt32], expected: [UInt32]?
    ) {
        let (nodes, table) = (Self.nodes(zones), Self.table(voters, leader: 1))
        let seen = Set(nodes.map(\.id).filter { !unseen.contains($0.rawValue) })
        let next = VoterPlan.next(after: table, for: nodes, seen: seen)
        expectEqual(next?.groups[0].voters.map(\.rawValue), expected)
        expectNil(VoterPlan.next(after: next ?? table, for: nodes, seen: seen))
    }

    @Test func `a witness is no preferred leader`() {
        let witness = NodeRecord(
            descriptor: NodeDescriptor(id: NodeID(5), zone: "c"), address: "h:5", roles: .meta)
        let plan = Self.plan(
            Self.table([1, 2, 3, 4, 5], leader: 5), Self.nodes("aabb") + [witness])
        expectEqual(plan?.leaders, [1, 2, 3])
    }
}
