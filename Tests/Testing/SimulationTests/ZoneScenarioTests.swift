import Catalog
import ClusterClient
import Health
import IORuntime
import MetaNode
import Node
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite(.ci) struct ZoneScenarioTests {
    @Test func `after the racks are named, the first may be lost`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.hasSpareVoters, settings.zones) = (6, true, ["a"])
        try Testbed(seed: 91, settings).run { testbed in
            let (cluster, admin) = (testbed.cluster, testbed.cluster.makeOperator())
            let objects = try await testbed.putLarge(4)
            try await cluster.operate {
                try await admin.update([
                    NodeID(4): .zone("b"), NodeID(5): .zone("b"), NodeID(6): .zone("c"),
                ])
            }
            try await cluster.awaitVotes(of: testbed[5], by: admin)
            try await testbed.awaitRepair { $0.descriptor(of: NodeID(6))?.zone == "c" }
            try await testbed.awaitZoneTolerance()
            for index in 0..<3 { testbed[index].crash() }
            try await testbed.expect(objects)
            _ = try await testbed.putLarge(1)
        }
    }

    @Test(.full, arguments: [true, false])
    func `two sites and a witness survive the loss of each site`(isFrozen: Bool) throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.zones) = (6, ["a", "a", "a", "b", "b", "b"])
        settings.placement.storeTimeout = .seconds(12)
        try Testbed(seed: 92, settings).run { testbed in
            let (cluster, admin) = (testbed.cluster, testbed.cluster.makeOperator())
            try await cluster.addNode(.meta, zone: "c", by: admin)
            try await testbed.awaitZoneTolerance()
            var objects = try await testbed.putLarge(2)

            let (first, second) = (cluster.machines[0..<3], cluster.machines[3..<6])
            for machine in first { if isFrozen { machine.pause() } else { machine.crash() } }
            let (late, edge) = (try key("late"), try testbed.node(3).cluster)
            let reply = await testbed.client.put(late, bytes(100_000), through: testbed[3])
            guard case .success = reply else { throw Testbed.Timeout(reason: "\(reply as Any)") }
            objects[late] = bytes(100_000)
            expectEqual(edge.nodes.filter(\.isZoneDown).map(\.id.rawValue), [1, 2, 3])
            try await testbed.wait("the chunk is reported") { _ in
                HealthMonitor(edge).latest?.repairs.chunksInOneZone == 1
            }
            try await testbed.simulator.loop.sleep(for: .seconds(12))
            expectEqual(
                HealthMonitor(edge).latest?.problems.contains { $0.severity == .error }, false)

            for machine in first {
                if isFrozen { machine.resume() } else { cluster.restart(machine) }
            }
            try await testbed.awaitZoneTolerance()
            try await testbed.wait("writes wait again") { _ in
                !edge.nodes.contains(where: \.isZoneDown)
            }
            expectEqual(edge.layout?.version, LayoutVersion(1))
            for machine in second { machine.crash() }
            try await testbed.expect(objects)
        }
    }
}

extension Testbed {
    fileprivate func awaitZoneTolerance() async throws {
        let monitor = HealthMonitor(try self.node(3).cluster)
        try await self.wait("any zone may be lost") { _ in
            monitor.latest?.zoneSummary == "any one of the 3 may be lost"
        }
    }
}
