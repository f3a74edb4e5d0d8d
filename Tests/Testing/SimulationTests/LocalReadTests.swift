import Catalog
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// Reads through a follower that has none of its rows in memory.
@Suite(.short) struct LocalReadTests {
    @Test func `a follower reads its own disk, except while that hangs`() throws {
        try Testbed(seed: 31).run { testbed in
            let edge = try await Self.coldFollower(testbed)
            let heads = try #require(testbed.cluster.node(on: edge)).access.counters.heads
            let (local, hits) = (heads.foundInLocalReplica.value, heads.hits.value)
            try await expectEqual(Self.countSlowReads(of: 1..<4, testbed, edge), 0)
            expectEqual(heads.foundInLocalReplica.value, local + 3)
            expectEqual(heads.hits.value, hits + 3, "the leader sent no object")

            edge.durations.lanes[.lookup] = .seconds(2)
            try await expectEqual(Self.countSlowReads(of: 4..<7, testbed, edge), 1)
            try await testbed.simulator.loop.sleep(for: .milliseconds(1_500))
            try await expectEqual(Self.countSlowReads(of: 7..<8, testbed, edge), 0)
            expectEqual(heads.foundInLocalReplica.value, local + 3)

            edge.durations.lanes[.lookup] = nil
            try await testbed.simulator.loop.sleep(for: .seconds(2))
            try await expectEqual(Self.countSlowReads(of: 8..<9, testbed, edge), 0)
            expectEqual(heads.foundInLocalReplica.value, local + 4)
        }
    }

    @Test func `a follower that lags returns no old version, and delays one read`() throws {
        try Testbed(seed: 32).run { testbed in
            let edge = try await Self.coldFollower(testbed)
            let heads = try #require(testbed.cluster.node(on: edge)).access.counters.heads
            let local = heads.foundInLocalReplica.value
            edge.durations.lanes[.metadata] = .seconds(2)
            try await Self.put(1..<4, version: 2, testbed)
            try await expectEqual(Self.countSlowReads(of: 1..<4, version: 2, testbed, edge), 1)
            expectEqual(heads.foundInLocalReplica.value, local + 1, "it read one old version")
            edge.durations.lanes[.metadata] = nil
        }
    }

    @Test func `an edge drops its cached heads when its replica is fenced`() throws {
        try Testbed(seed: 33).run { testbed in
            let edge = try await Self.coldFollower(testbed)
            let node = try #require(testbed.cluster.node(on: edge))
            let heads = node.access.counters.heads
            _ = try await Self.countSlowReads(of: 1..<3, testbed, edge)
            node.meta?.counters.fences.add()
            _ = try await Self.countSlowReads(of: 1..<2, testbed, edge)
            try await testbed.simulator.loop.sleep(for: .milliseconds(100))
            let misses = heads.misses.value
            for _ in 0..<3 { _ = try await Self.countSlowReads(of: 2..<3, testbed, edge) }
            expectEqual(heads.misses.value, misses + 1)
        }
    }

    @Test func `a head that was read before a fence isn't cached after it`() throws {
        try Testbed(seed: 34).run { testbed in
            let edge = try await Self.coldFollower(testbed)
            let node = try #require(testbed.cluster.node(on: edge))
            let heads = node.access.counters.heads
            let loop = testbed.simulator.loop
            edge.durations.lanes[.lookup] = .milliseconds(40)
            let early = loop.spawn { _ = try? await Self.countSlowReads(of: 1..<2, testbed, edge) }
            try await loop.sleep(for: .milliseconds(2))
            node.meta?.counters.fences.add()
            _ = try await Self.countSlowReads(of: 0..<1, testbed, edge)
            let refused = heads.fillsRefused.value
            await early.finished()
            expectEqual(heads.fillsRefused.value, refused + 1)
        }
    }

    /// Stores the objects 0 to 8, and returns a follower that has read the first.
    private static func coldFollower(_ testbed: Testbed) async throws -> SimulatedNode {
        try await Self.put(0..<9, version: 1, testbed)
        let systemLeader = await testbed.cluster.leader(of: .system)
        let followers = try await testbed.others(than: testbed.leader())
        let edge = followers[followers[0] === systemLeader ? 1 : 0]
        edge.disk.conditions.uncachedLookupProbability = 1
        _ = try await Self.countSlowReads(of: 0..<1, testbed, edge)
        try await testbed.simulator.loop.sleep(for: .milliseconds(100))
        return edge
    }

    private static func put(_ numbers: Range<Int>, version: UInt64, _ testbed: Testbed) async throws
    {
        let leader = try await testbed.leader()
        for number in numbers {
            let name = try key("\(number)")
            try await testbed.retry { await $0.put(name, bytes(300, version), through: leader) }
        }
    }

    /// Verifies objects, and returns how many of the reads waited for a timeout.
    private static func countSlowReads(
        of numbers: Range<Int>, version: UInt64 = 1, _ testbed: Testbed, _ edge: SimulatedNode
    ) async throws -> Int {
        var count = 0
        for number in numbers {
            let (name, began) = (try key("\(number)"), testbed.simulator.now)
            let found = try await testbed.retry { await $0.get(name, through: edge) }
            let span = testbed.simulator.now - began
            expectEqual(found.body, bytes(300, version))
            #expect(span < .milliseconds(200))
            if span >= .milliseconds(50) { count += 1 }
        }
        return count
    }
}
