import Catalog
import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Tests nodes that dial each other by name, while the name server is slow, silent or wrong.
@Suite(.short) struct NameScenarioTests {
    private static func testbed() throws -> Testbed {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.usesNames = true
        return try Testbed(seed: 72, settings)
    }

    /// Lets the cluster run for a moment, and cuts the power of all its machines.
    private static func stop(_ testbed: Testbed) async throws {
        try await testbed.simulator.loop.sleep(for: .seconds(4))
        for machine in testbed.cluster.machines { machine.powerCut() }
    }

    private static func restart(_ testbed: Testbed, joiningWithin limit: Duration) async {
        let cluster = testbed.cluster
        for machine in cluster.machines { cluster.restart(machine) }
        let hasJoined = await cluster.awaitJoin(cluster.machines, within: limit)
        #expect(hasJoined)
    }

    @Test(arguments: [NameServer.slow(.seconds(30)), .silent])
    func `restarted nodes don't wait for the name server`(state: NameServer) throws {
        try Self.testbed().run { testbed in
            try await Self.stop(testbed)
            testbed.simulator.network.nameServer = state
            await Self.restart(testbed, joiningWithin: .seconds(9))
        }
    }

    @Test(arguments: [[String](), ["10.0.1.1"]])
    func `restarted nodes outlast missing or wrong DNS records`(answer: [String]) throws {
        try Self.testbed().run { testbed in
            try await Self.stop(testbed)
            for number in 1...3 { testbed.simulator.network.names["n\(number).cluster"] = answer }
            await Self.restart(testbed, joiningWithin: .seconds(9))
        }
    }

    @Test func `nodes that have swapped addresses find each other by slow lookups`() throws {
        try Self.testbed().run { testbed in
            try await Self.stop(testbed)
            let network = testbed.simulator.network
            for (machine, number) in zip(testbed.cluster.machines, [2, 3, 1]) {
                network.rename(machine, to: "10.0.0.\(number)")
                network.names["\(machine.name).cluster"] = ["10.0.0.\(number)"]
            }
            network.nameServer = .slow(.seconds(5))
            await Self.restart(testbed, joiningWithin: .seconds(20))
        }
    }

    @Test func `an operator adds a node while lookups are slow`() throws {
        try Self.testbed().run { testbed in
            let cluster = testbed.cluster
            testbed.simulator.network.nameServer = .slow(.seconds(5))
            let new = try await cluster.addNode(zone: "c", by: cluster.makeOperator())
            let hasJoined = await cluster.awaitJoin([new], within: .seconds(20))
            #expect(hasJoined)
        }
    }

    @Test func `a restarted cache node reaches another edge without a name server`() throws {
        try Self.testbed().run { testbed in
            let cluster = testbed.cluster
            let cache = try await cluster.addCache(CacheSite(url: ""), by: cluster.makeOperator())
            try await testbed.wait("the cache node is ready") { _ in cache.isReady }
            try await testbed.simulator.loop.sleep(for: .seconds(6))
            let edge = try #require(cache.edge)
            testbed.simulator.network.nameServer = .silent
            edge.crash()
            cache.machine.crash()
            cache.machine.restart()
            cache.start()
            try await testbed.wait("it is ready again") { _ in cache.isReady }
        }
    }
}
