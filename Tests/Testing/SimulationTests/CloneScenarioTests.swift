import ClusterClient
import Health
import IORuntime
import Node
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import TestSupport
import Testing

/// Tests one node of three that is cloned, or restored from a snapshot (P14).
struct CloneScenarioTests {
    private static func testbed() throws -> Testbed {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        return try Testbed(settings)
    }

    private static func problems(_ testbed: Testbed, after seconds: Int) async throws -> [String] {
        try await testbed.simulator.loop.sleep(for: .seconds(seconds))
        return try await testbed.status().problems.flatMap(\.details)
    }

    private static func warning(_ clone: SimulatedNode) -> String {
        "node 3 runs at 10.0.0.3:9200, and is refused at \(clone.host) as 10.0.0.3:9200"
    }

    @Test(.full) func `a clone is named, and stays refused while its original restarts`() throws {
        try Self.testbed().run { testbed throws in
            try await expectEqual(Self.problems(testbed, after: 8), [])
            let clone = testbed.cluster.startClone(of: testbed[2], advertises: false)
            try await expectEqual(Self.problems(testbed, after: 12), [Self.warning(clone)])

            testbed[2].crash()
            #expect(try await Self.problems(testbed, after: 8).contains("node 3 is down"))
            testbed.cluster.restart(testbed[2])
            try await expectEqual(Self.problems(testbed, after: 12), [Self.warning(clone)])

            testbed.cluster.lose(clone)
            try await expectEqual(Self.problems(testbed, after: 32), [])
        }
    }

    @Test(.ci) func `a clone under another name ends, and stays out while its original is down`()
        throws
    {
        try Self.testbed().run { testbed throws in
            testbed.simulator.allowsTermination = true
            try await expectEqual(Self.problems(testbed, after: 8), [])
            let clone = testbed.cluster.startClone(of: testbed[2])
            try await testbed.wait("the clone has ended") { _ in !clone.isRunning }
            testbed[2].crash()
            testbed.cluster.restart(clone)
            #expect(try await Self.problems(testbed, after: 45).contains("node 3 is down"))
        }
    }

    @Test func `a node that restarts at once after a power cut is no clone`() throws {
        try Self.testbed().run { testbed throws in
            testbed[2].powerCut()
            testbed.cluster.restart(testbed[2])
            try await expectEqual(Self.problems(testbed, after: 9), [])
        }
    }

    @Test func `a restored node gets its entries and its chunks back`() throws {
        try Self.testbed().run { testbed throws in
            let (name, body) = (try key("three chunks"), bytes(700_000))
            let snapshot = testbed[2].snapshotDisk()
            try await testbed.retry { await $0.put(name, body, through: testbed[0]) }
            try await expectEqual(Self.problems(testbed, after: 10), [])

            testbed[2].restoreDisk(snapshot)
            testbed.cluster.restart(testbed[2])

            try await testbed.wait("the store is refilled") {
                $0.cluster.node(on: $0[2])?.maintenance?.counters.copiesMade.value == 3
            }
            testbed.cluster.lose(testbed[0])
            try await testbed.expect([name: body])
        }
    }
}
