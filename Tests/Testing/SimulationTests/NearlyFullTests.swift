import Catalog
import ClusterClient
import Health
import IORuntime
import Node
import ObjectAccess
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import TestSupport
import Testing

/// Tests repairs and drains that don't fit. Each store has 12 MiB for chunks.
struct NearlyFullTests {
    private static func settings(nodeCount: Int = 4) -> SimulatedClusterSettings {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.zones) = (nodeCount, ["a", "b", "c", "d", "e"])
        (settings.chunkDisks, settings.dataGroups) = ([13 << 20], 1)
        return settings
    }

    private static func lose(_ index: Int, in testbed: Testbed) async throws {
        let (cluster, node) = (testbed.cluster, testbed.cluster.nodeID(of: testbed[index]))
        let admin = cluster.makeOperator()
        cluster.lose(testbed[index])
        try await cluster.remove(node, isLost: true, by: admin)
    }

    /// Returns why the drain is refused, or `nil` if it has begun.
    private static func beginDrain(of node: UInt32, in testbed: Testbed) async -> String? {
        let admin = testbed.cluster.makeOperator()
        do {
            try await testbed.cluster.operate {
                try await admin.beginDrain(of: NodeID(node), force: true)
            }
            return nil
        } catch { return "\(error)" }
    }

    @Test(.full, arguments: [true, false])
    func `a stuck repair leaves space for uploads, and blocks no remedy`(addsNode: Bool) throws {
        // Placement is random. With a few seeds, these uploads alone use up one store's headroom.
        try Testbed(seed: 96, Self.settings()).run { testbed in
            let objects = try await testbed.putLarge(42)
            try await Self.lose(3, in: testbed)
            try await testbed.simulator.loop.sleep(for: .seconds(20))
            try await expectEqual(testbed.status().repairObstacles.count, 3)

            var count = 0
            while case .success = await testbed.client.put(
                try key("more-\(count)"), bytes(100_000, UInt64(100 + count)), through: testbed[0])
            {
                count += 1
            }
            #expect(count >= 5)

            if addsNode {
                try await testbed.cluster.addNode(
                    .store, zone: "d", by: testbed.cluster.makeOperator())
            } else {
                for name in objects.keys.sorted().prefix(21) {
                    try await testbed.retry { await $0.delete(name, through: testbed[0]) }
                }
            }
            let (late, body) = (try key("late"), bytes(300_000, 99))
            for _ in 0..<60 {
                let reply = await testbed.client.put(late, body, through: testbed[0])
                if case .success = reply { return }
                try await testbed.simulator.loop.sleep(for: .seconds(1))
            }
            Issue.record("uploads are still refused after a minute")
        }
    }

    @Test func `retries of a refused upload don't fill the stores that have space`() throws {
        try Testbed(seed: 95, Self.settings(nodeCount: 3)).run { testbed in
            _ = try await testbed.putLarge(1)
            let disk = testbed[2].chunkDisks[0]
            disk.capacityBytes = disk.usedBytes
            try await testbed.simulator.loop.sleep(for: .seconds(20))
            var counts: Set<[Int]> = []
            for _ in 0..<5 {
                _ = await testbed.client.put(try key("late"), bytes(100_000), through: testbed[0])
                try await testbed.simulator.loop.sleep(for: .milliseconds(500))
                counts.insert(try await testbed.inventories().map(\.count))
            }
            #expect(counts.count == 1)
        }
    }

    @Test(.long) func `chunks with one copy left may use the headroom`() throws {
        try Testbed(seed: 92, Self.settings(nodeCount: 5)).run { testbed in
            _ = try await testbed.putLarge(42)
            for disk in testbed.cluster.machines.flatMap(\.chunkDisks) {
                // Besides the reserve, this is less than the headroom, but enough for a chunk.
                disk.capacityBytes = disk.usedBytes + 1_500 << 10
            }
            try await Self.lose(4, in: testbed)
            try await testbed.simulator.loop.sleep(for: .seconds(20))
            let created = testbed.sum(of: "holdfast_repair_copies_created_total")
            #expect(try await testbed.status().repairs.copiesPending > 0)
            try await Self.lose(3, in: testbed)
            try await testbed.wait("the last copies are duplicated") {
                $0.sum(of: "holdfast_repair_copies_created_total") > created
            }
        }
    }

    @Test(.ci) func `of two drains that don't fit together, the second is refused`() throws {
        try Testbed(seed: 93, Self.settings(nodeCount: 5)).run { testbed in
            _ = try await testbed.putLarge(40)
            try await testbed.simulator.loop.sleep(for: .seconds(8))
            #expect(await Self.beginDrain(of: 5, in: testbed) == nil)
            let refusal = await Self.beginDrain(of: 4, in: testbed)
            #expect(refusal?.contains("without node 4, node 1 would lack") == true)
        }
    }

    @Test(.full) func `cancelling a stuck drain puts every chunk back where it was`() throws {
        var settings = Self.settings()
        settings.maintenance.orphanGrace = .seconds(60)
        try Testbed(seed: 94, settings).run { testbed in
            _ = try await testbed.putLarge(12)
            // This includes the grace period of any surplus copy from the uploads.
            try await testbed.awaitRepair()
            let before = try await testbed.inventories()
            let graceEnd = testbed.simulator.now + .seconds(60)
            #expect(await Self.beginDrain(of: 4, in: testbed) == nil)
            let disk = testbed[0].chunkDisks[0]
            disk.capacityBytes = disk.usedBytes
            try await testbed.simulator.loop.sleep(for: .seconds(15))
            #expect(try await testbed.status().repairs.copiesPending > 0)

            try await testbed.cluster.undrain(testbed[3], by: testbed.cluster.makeOperator())
            try await testbed.awaitRepair { $0.allHomes.contains(NodeID(4)) }
            try await expectEqual(testbed.inventories(), before)
            #expect(testbed.simulator.now < graceEnd)
        }
    }
}
