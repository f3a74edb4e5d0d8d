import Catalog
import ClusterClient
import IORuntime
import Node
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Tests a single node that grows into a cluster, and nodes whose addresses change.
struct AddressScenarioTests {
    private static func testbed(nodeCount: Int) throws -> Testbed {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = nodeCount
        return try Testbed(seed: 71, settings)
    }

    @Test(.full) func `a single node grows to five, and its files survive without it`() throws {
        try Self.testbed(nodeCount: 1).run(within: .seconds(900)) { testbed in
            let (cluster, first) = (testbed.cluster, testbed[0])
            let admin = cluster.makeOperator()
            var objects: [ObjectKey: [UInt8]] = [:]
            for zone in ["b", "c", "d", "e"] {
                let (name, body) = (try key("before \(zone)"), bytes(100_000))
                try await testbed.retry { await $0.put(name, body, through: first) }
                objects[name] = body
                let new = try await cluster.addNode(zone: zone, by: admin)
                try await testbed.wait("it serves") { $0.cluster.running.contains { $0 === new } }
                try await testbed.expect(objects)
            }
            for machine in cluster.machines { try await cluster.awaitVotes(of: machine, by: admin) }
            try await testbed.simulator.loop.sleep(for: .seconds(120))
            let layout = try await cluster.operate { try await admin.layout() }
            expectEqual(layout.first?.hasSuffix("3 copies of each"), true)
            expectEqual(layout.last, "all chunks are fully replicated")
            testbed[1].crash()
            cluster.lose(first)
            try await testbed.expect(objects)
        }
    }

    @Test func `a renamed node is found without a quorum, and then recorded`() throws {
        try Self.testbed(nodeCount: 3).run { testbed in
            let (cluster, renamed) = (testbed.cluster, testbed[1])
            testbed[2].crash()
            renamed.crash()
            cluster.rename(renamed, to: "elsewhere")
            cluster.restart(renamed)
            let (name, body) = (try key("after"), bytes(500))
            try await testbed.retry { await $0.put(name, body, through: testbed[0]) }
            try await testbed.wait("node 1 has the record") {
                $0.cluster.node(on: $0[0])?.cluster.nodes[1].address == "elsewhere:9200"
            }

            // Node 3 only knows the old name, and node 2 is the only other one.
            testbed[0].crash()
            cluster.restart(testbed[2])
            try await testbed.wait("both serve") { $0.cluster.running.count == 2 }
            try await testbed.expect([name: body])
        }
    }

    @Test(.ci) func `nodes that were all renamed in turn find each other after a power cut`() throws
    {
        try Self.testbed(nodeCount: 3).run { testbed in
            let cluster = testbed.cluster
            for machine in cluster.machines {
                machine.crash()
                cluster.rename(machine, to: "new-\(machine.name)")
                cluster.restart(machine)
                try await testbed.simulator.loop.sleep(for: .seconds(15))
            }
            for machine in cluster.machines { machine.powerCut() }
            for machine in cluster.machines { cluster.restart(machine) }
            try await testbed.wait("all serve again") { $0.cluster.running.count == 3 }
        }
    }
}
