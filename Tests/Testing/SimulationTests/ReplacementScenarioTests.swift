import Catalog
import ClusterClient
import Health
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Tests nodes that come back under their host names with other volumes, without an operator.
struct ReplacementScenarioTests {
    private static func testbed() throws -> Testbed {
        var settings = SimulatedClusterSettings()
        settings.usesNames = true
        settings.dataGroups = 2
        settings.placement.replacesNodes = true
        return try Testbed(seed: 91, settings)
    }

    /// Starts a new node with the name and zone of one of the first five.
    private static func replace(_ number: Int, _ testbed: Testbed) async throws -> SimulatedNode {
        let cluster = testbed.cluster
        return try await cluster.addSuccessor(
            named: "n\(number).cluster", zone: cluster.settings.zones[number - 1],
            by: cluster.makeOperator())
    }

    private static func hasStarted(_ machine: SimulatedNode, _ testbed: Testbed) async -> Bool {
        guard let node = testbed.cluster.node(on: machine) else { return false }
        let response = await APIClient(testbed, "test", token: "").attempt(
            "GET", "/startupz", headers: [], body: [], at: node.identity.configuration.admin,
            from: nil)
        return response?.text == "ok\n"
    }

    /// Waits as a rolling update does, for less time than a silent node keeps its votes or chunks.
    private static func awaitStart(of machines: [SimulatedNode], _ testbed: Testbed) async throws {
        for machine in machines {
            let hasStarted = await testbed.simulator.poll(every: .seconds(1), within: .seconds(150))
            {
                await Self.hasStarted(machine, testbed)
            }
            try #require(hasStarted, "\(machine.name)")
        }
    }

    /// Checks that exactly these nodes are members and voters, and that the cluster gets healthy.
    private static func expectMembers(_ nodes: [UInt32], _ testbed: Testbed) async throws {
        let client = try testbed.node(0).cluster
        try await testbed.wait("the cluster is healthy") { _ in
            HealthMonitor(client).latest?.isIntact == true
        }
        let status = try #require(HealthMonitor(client).latest)
        expectEqual(status.nodes.map(\.id), nodes)
        for group in status.groups { expectEqual(group.voters, nodes) }
    }

    @Test(.ci) func `two volumes that are lost at once are replaced`() throws {
        try Self.testbed().run { testbed in
            let objects = try await testbed.putLarge(4)
            for index in [4, 3] { testbed.cluster.lose(testbed[index]) }
            let new = [try await Self.replace(4, testbed), try await Self.replace(5, testbed)]
            try await Self.awaitStart(of: new, testbed)
            try await Self.expectMembers([1, 2, 3, 6, 7], testbed)
            try await testbed.expect(objects)
        }
    }

    @Test(.long) func `a rolling update that empties every volume loses nothing`() throws {
        try Self.testbed().run(within: .seconds(900)) { testbed in
            let objects = try await testbed.putLarge(8)
            for number in 1...5 {
                testbed.cluster.lose(testbed[0])
                let new = try await Self.replace(number, testbed)
                try await Self.awaitStart(of: [new], testbed)
            }
            try await Self.expectMembers([6, 7, 8, 9, 10], testbed)
            try await testbed.expect(objects)
        }
    }

    @Test(.long) func `a volume that comes back in time replaces its successor`() throws {
        try Self.testbed().run { testbed in
            let objects = try await testbed.putLarge(4)
            let (old, client) = (testbed[4], try testbed.node(0).cluster)
            old.crash()
            let new = try await Self.replace(5, testbed)
            try await testbed.wait("the successor is assigned the vote") { _ in
                client.systemVoters.contains(NodeID(6))
            }
            testbed.cluster.lose(new)
            testbed.simulator.network.names["n5.cluster"] = [old.host]
            testbed.cluster.restart(old)
            try await Self.awaitStart(of: [old], testbed)
            try await Self.expectMembers([1, 2, 3, 4, 5], testbed)
            try await testbed.expect(objects)
        }
    }

    @Test func `restarted nodes need a quorum to start, but not to stay started`() throws {
        try Self.testbed().run { testbed in
            for machine in testbed.cluster.machines { machine.powerCut() }
            for index in 0...1 { testbed.cluster.restart(testbed[index]) }
            try await testbed.simulator.loop.sleep(for: .seconds(6))
            await expectEqual(Self.hasStarted(testbed[0], testbed), false)
            testbed.cluster.restart(testbed[2])
            try await Self.awaitStart(of: [testbed[0], testbed[1], testbed[2]], testbed)
            testbed[2].crash()
            try await testbed.simulator.loop.sleep(for: .seconds(6))
            await expectEqual(Self.hasStarted(testbed[0], testbed), true)
        }
    }
}
