import Catalog
import ChunkStore
import ClusterClient
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// Tests faults that the cluster hides from its clients.
@Suite(.short) struct FaultMaskingTests {
    @Test func `a corrupt frame is rejected and read from another copy`() throws {
        try Testbed(seed: 12).run { testbed in
            let large = try key("large")
            try await testbed.retry { await $0.put(large, bytes(200_000), through: testbed[0]) }
            let holders = testbed.cluster.machines.filter { StoredSegment.path(on: $0) != nil }
            #expect(holders.count == 3)
            let holder = try #require(holders.first { $0 !== testbed[0] })
            let path = try #require(StoredSegment.path(on: holder))
            // This is in the second frame of the segment's only record.
            #expect(holder.disk.flipBits(0x10, in: path, at: 100_000))
            let found = try await testbed.retry { await $0.get(large, through: holder) }
            #expect(found.body == bytes(200_000))
            let node = try #require(testbed.cluster.node(on: holder))
            #expect(try #require(node.store).counters.badFrames.value > 0)
            #expect(node.access.counters.stores.copiesNeedingRepair.value > 0)
        }
    }

    @Test func `a put whose reply was lost is applied once`() throws {
        try Testbed(seed: 15).run { testbed in
            let edge = try await testbed.putWithLostReply(for: .seconds(4)) { _, _ in
                testbed.simulator.network.heal()
            }
            let retries = try #require(testbed.cluster.node(on: edge)).cluster.counters.retries
            #expect(retries.value > 0)
            #expect(testbed.sum(of: "holdfast_meta_duplicate_commands_total") > 0)
        }
    }
}

extension Testbed {
    /// Sends a create-only put through an edge that receives nothing from the leader, and calls
    /// `heal` after `span`. The put must succeed; if its retry were treated as a new command, it
    /// would conflict with the first attempt.
    ///
    /// - Returns: The edge's machine.
    func putWithLostReply(
        for span: Duration,
        heal: @escaping @Sendable (_ leader: SimulatedNode, _ edge: SimulatedNode) -> Void
    ) async throws -> SimulatedNode {
        let leader = try await self.leader()
        let edge = self.others(than: leader)[0]
        let (first, once) = (try key("first"), try key("once"))
        // Warm the edge's caches, so that its first call is the put itself.
        try await self.retry { await $0.put(first, bytes(100), through: edge) }
        // Only the leader's messages to the edge are blocked, so the put still commits.
        self.simulator.network.partition([leader], from: [edge], .oneWay)
        let loop = self.simulator.loop
        loop.spawn {
            do { try await loop.sleep(for: span) } catch {}
            heal(leader, edge)
        }
        let result = await self.client.put(once, bytes(100), .absent, through: edge)
        guard case .success = result else { throw Timeout(reason: "\(result as Any)") }
        let found = try await self.retry { await $0.get(once, through: edge) }
        #expect(found.body == bytes(100))
        return edge
    }
}
