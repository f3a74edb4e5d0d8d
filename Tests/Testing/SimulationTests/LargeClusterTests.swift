import Catalog
import ClusterClient
import EdgeNode
import HTTPSyntax
import Health
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Synchronization
import TestSupport
import Testing

/// Tests clusters with five meta nodes, and many nodes that are only stores and edges.
@Suite(.short) struct LargeClusterTests {
    /// Packets, bytes and simulator steps, which stand for the CPU's wakeups.
    private typealias Cost = SIMD3<Double>

    private static let writeCount = Tier.isLong ? 400 : 100

    /// Uses the production periods.
    private static func settings(nodes: Int) -> SimulatedClusterSettings {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.zones) = (nodes, ["a", "b", "c", "d", "e"])
        (settings.sweep, settings.placement) = (SweepSettings(), PlacementSettings())
        (settings.maintenance, settings.log) = (MaintenanceSettings(), MetaLogSettings())
        settings.maintenance.firstHoldingsCheck = .seconds(2)
        return settings
    }

    private static func total(_ testbed: Testbed) -> Cost {
        let network = testbed.simulator.network
        let bytes = testbed.cluster.machines.reduce(0) { $0 + network.receivedBytes(of: $1) }
        return Cost(Double(network.packetCount), Double(bytes), Double(testbed.simulator.stepCount))
    }

    /// Returns the cost of a write, with the idle cost of the time that it took, and that time.
    private static func write(_ prefix: String, _ testbed: Testbed) async throws -> (
        cost: Cost, minutes: Double
    ) {
        // At any size, most writes arrive at a node that doesn't lead their group.
        let edge = try #require(testbed.others(than: try await testbed.leader()).last)
        let (before, began) = (Self.total(testbed), testbed.simulator.now)
        for number in 0..<Self.writeCount {
            let (name, body) = (try key("\(prefix)\(number)"), bytes(16 << 10))
            try await testbed.retry { await $0.put(name, body, through: edge) }
        }
        return (
            (Self.total(testbed) - before) / Double(Self.writeCount),
            (testbed.simulator.now - began) / Duration.seconds(60 * Self.writeCount)
        )
    }

    /// Returns the costs of a node's idle minute and of a write.
    private static func measure(nodes: Int) throws -> [Cost] {
        let costs = Mutex<[Cost]>([])
        try Testbed(Self.settings(nodes: nodes)).run { testbed in
            let (simulator, network) = (testbed.simulator, testbed.simulator.network)
            print("\(nodes) nodes are ready after \(simulator.now.nanoseconds / 1_000_000) ms")
            network.shortTransferProbability = 0
            try await simulator.loop.sleep(for: .seconds(16))
            let (before, voterBytes) = (Self.total(testbed), network.receivedBytes(of: testbed[0]))
            let minutes = Tier.isLong ? 1 : 0.25
            try await simulator.loop.sleep(for: .seconds(60 * minutes))
            let idle = (Self.total(testbed) - before) / minutes
            let received = Double(network.receivedBytes(of: testbed[0]) - voterBytes) / minutes
            print("\(network.connectionCount) connections; a voter receives \(received) bytes")
            #expect(network.connectionCount <= 10 * nodes)
            try expectEqual(Self.failing(at: nodes - 1, testbed), [])

            _ = try await Self.write("warm", testbed)
            let plain = try await Self.write("plain", testbed)
            try await testbed.expect([try key("warm0"): bytes(16 << 10)])
            let followed = try await Self.write("followed", testbed)
            let writes = [plain, followed].map { $0.cost - idle * $0.minutes }
            print("idle minute \(idle / Double(nodes)); plain and followed write \(writes)")
            // An edge that has read from the group polls it four times a second, not per write.
            let perEdgeSecond =
                (writes[1].x - writes[0].x) / (Double(nodes) * followed.minutes * 60)
            #expect(nodes == 5 || perEdgeSecond < 40)
            costs.withLock { $0 = [idle / Double(nodes), writes[0]] }
        }
        return costs.withLock { $0 }
    }

    private static func failing(at index: Int, _ testbed: Testbed) throws -> [HealthCheck]? {
        HealthMonitor(try testbed.node(index).cluster).problems?.map(\.check)
    }

    @Test(.full) func `an idle node and a write cost little more than in a cluster of five`() throws
    {
        let large = try Self.measure(nodes: Tier.isLong ? 100 : 25)
        for (small, large) in zip(try Self.measure(nodes: 5), large) {
            #expect((large / small).max() <= 1.5, "\(large / small)")
        }
    }

    @Test(.ci) func `a client that floods all edges in turn gets about one rate`() throws {
        var settings = Self.settings(nodes: 10)
        settings.edge.clientRequests = 10
        try Testbed(settings).run { testbed in
            var served = 0
            // Each edge gets at most the rate, so none would refuse a request by itself.
            for number in 0..<500 {
                let response = await testbed.send(
                    .get, "/v1/me", [], token: "x", at: testbed[number % 10])
                if response?.status != .tooManyRequests { served += 1 }
                try await testbed.simulator.loop.sleep(for: .milliseconds(10))
            }
            #expect((50...150).contains(served))
        }
    }

    @Test func `a reader doesn't wait while its edge lets invalidations accumulate`() throws {
        try Testbed(Self.settings(nodes: 10)).run { testbed in
            let name = try key("a")
            for seed: UInt64 in 1...10 {
                try await testbed.retry {
                    await $0.put(name, bytes(100, seed), through: testbed[8])
                }
                let began = testbed.simulator.now
                let found = try await testbed.retry { await $0.get(name, through: testbed[9]) }
                expectEqual(found.body, bytes(100, seed))
                #expect(testbed.simulator.now - began < .milliseconds(50))
            }
        }
    }

    @Test(.ci) func `a restart of all nodes connects each only to the voters`() throws {
        let nodes = Tier.isLong ? 100 : 15
        try Testbed(Self.settings(nodes: nodes)).run { testbed in
            let (cluster, loop) = (testbed.cluster, testbed.simulator.loop)
            try await loop.sleep(for: .seconds(1))
            for machine in cluster.machines { machine.powerCut() }
            for machine in cluster.machines.dropFirst(5) { cluster.restart(machine) }
            try await loop.sleep(for: .seconds(8))
            expectEqual(testbed.simulator.network.connectionCount, 0)
            try expectEqual(Self.failing(at: nodes - 1, testbed), [.noQuorum, .nodeDown])
            for machine in cluster.machines.prefix(5) { cluster.restart(machine) }
            #expect(await cluster.awaitJoin(cluster.machines, within: .seconds(10)))
            #expect(testbed.simulator.network.connectionCount <= 10 * nodes)
        }
    }

    @Test func `a node that doesn't vote takes no election or missed reply for an outage`() throws {
        try Testbed(Self.settings(nodes: 7)).run { testbed in
            let (loop, client) = (testbed.simulator.loop, try testbed.node(6).cluster)
            func status() async -> ClusterStatus? {
                await testbed.cluster.run(on: testbed[6]) { await HealthMonitor(client).check() }
            }
            try await loop.sleep(for: .seconds(8))
            try await testbed.leader().crash()
            await expectEqual(status()?.groups.filter { !$0.hasQuorum }, [])
            _ = await testbed.cluster.run(on: testbed[6]) { await HealthMonitor(client).follow() }
            testbed.simulator.network.partition([testbed[6]], from: [testbed[5]])
            await expectEqual(status()?.nodes[5].state, .up)
        }
    }

    @Test(.full) func `a node that doesn't vote knows the problems, also without a quorum`() throws
    {
        try Testbed(Self.settings(nodes: 12)).run { testbed in
            let (loop, client) = (testbed.simulator.loop, try testbed.node(11).cluster)
            func status() async throws -> ClusterStatus {
                let status = await testbed.cluster.run(on: testbed[11]) {
                    await HealthMonitor(client).check()
                }
                return try #require(status)
            }
            testbed.simulator.network.partition([testbed[11]], from: [testbed[10]])
            try await loop.sleep(for: .seconds(4))
            try await expectEqual(status().nodes[10].state, .unreachable)
            try await loop.sleep(for: .seconds(8))
            try expectEqual(Self.failing(at: 8, testbed), [.linkBroken])

            testbed[10].powerCut()
            try await loop.sleep(for: .seconds(12))
            try expectEqual(Self.failing(at: 8, testbed), [.nodeDown])
            try expectEqual(testbed.node(8).cluster.runningEdges.count, 11)

            for lost in [0..<3, 3..<5] {
                for index in lost { testbed[index].powerCut() }
                try await loop.sleep(for: .seconds(12))
                // A store that has lost its oldest connections checks its holdings again, but
                // only a monitor can pass that on.
                let doubts: [HealthCheck] = lost.upperBound == 3 ? [.copiesMissing] : []
                let stores = try await status().reports.compactMap(\.store)
                if !doubts.isEmpty { expectTrue(stores.contains { $0.isCheckingHoldings }) }
                try expectEqual(Self.failing(at: 8, testbed), [.noQuorum, .nodeDown] + doubts)
                try await expectEqual(status().reports.count, 11 - lost.upperBound)
            }
        }
    }
}
