import Catalog
import Formats
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import TestSupport
import Testing

/// Nodes behind lines of a few Mbit/s with a round trip of 100 ms, whose routers queue everything.
struct SlowNetworkScenarioTests {
    private static let twoMegabits = 250_000

    /// Returns a cluster with the real sizes of chunks, and the real grace periods.
    private static func testbed(
        nodeCount: Int, seed: UInt64 = 1, users: [String] = []
    ) throws -> Testbed {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = nodeCount
        settings.buckets += users.compactMap { BucketName($0) }
        settings.segmentBytes = 32 << 20
        (settings.access, settings.maintenance) = (ObjectAccessSettings(), MaintenanceSettings())
        settings.sweep = SweepSettings()
        let testbed = try Testbed(seed: seed, settings)
        testbed.simulator.network.streamBufferBytes = 1 << 20
        testbed.simulator.network.conditions.delay = .milliseconds(50)...(.milliseconds(51))
        return testbed
    }

    private static func put(
        _ body: [UInt8], as name: String, in testbed: Testbed, through machine: SimulatedNode
    ) async throws {
        var client = testbed.client
        client.requestTimeout = .seconds(200)
        _ = try #require(await client.put(try key(name), body, through: machine)).get()
    }

    private static func elections(in testbed: Testbed) -> UInt64 {
        testbed.total { $0.meta?.counters.electionsWon.value ?? 0 }
    }

    @Test(.ci, arguments: Tier.sample(1...12 as ClosedRange<UInt64>))
    func `an upload over a slow uplink has no stand-ins, and causes no election`(
        seed: UInt64
    ) throws {
        try Self.testbed(nodeCount: 5, seed: seed).run { testbed in
            try await testbed.simulator.loop.sleep(for: .seconds(10))
            let elections = Self.elections(in: testbed)
            for machine in testbed.cluster.machines {
                testbed.simulator.network.setLine(of: machine, up: Self.twoMegabits)
            }
            try await Self.put(bytes(2_000_000), as: "large", in: testbed, through: testbed[0])
            expectEqual(testbed.total { $0.access.counters.stores.handoffWrites.value }, 0)
            expectEqual(Self.elections(in: testbed), elections)
        }
    }

    @Test(.ci) func `the changes of a batch have time left after its slow puts`() throws {
        try Self.testbed(nodeCount: 3, users: ["ada"]).run(within: .seconds(900)) { testbed in
            var ada = try await APIClient(testbed, "ada")
            ada.timeout = .seconds(200)
            try await ada.put("ada/first", "a")
            let (count, size) = (20, 250_000)
            var changes: [JSONValue] = (0..<count).map { number -> JSONValue in
                ["action": "put", "path": "ada/\(number)", "size": .integer(size)]
            }
            changes.append(["action": "create-folder", "path": "ada/folder"])
            let document: JSONValue = ["changes": .array(changes)]
            // The two copies of the files take 40 s to leave the edge.
            testbed.simulator.network.setLine(of: testbed[ada.edge], up: Self.twoMegabits)
            let response = try await ada.send(
                "POST", "/v1/batch", [("Content-Type", "application/octet-stream")],
                body: document.line + bytes(count * size))
            let results = try #require(response.document).list("results")
            expectEqual(results.count, count + 1)
            expectEqual(results.compactMap { $0["problem"] }, [])
        }
    }

    @Test(.full) func `one slow store is replaced by a stand-in`() throws {
        try Self.testbed(nodeCount: 5).run { testbed in
            let simulator = testbed.simulator
            simulator.network.setLine(of: testbed[4], down: Self.twoMegabits)
            for number in 0..<6 as Range<UInt64> {
                let began = simulator.now
                try await Self.put(
                    bytes(3_000_000, number), as: "\(number)", in: testbed, through: testbed[0])
                #expect(simulator.now - began < .seconds(6))
            }
            #expect(testbed.total { $0.access.counters.stores.handoffWrites.value } > 0)
        }
    }

    @Test(.full, arguments: [250_000, 625_000])
    func `repair fills a slow network, and sends nothing twice`(rate: Int) throws {
        try Self.testbed(nodeCount: 3).run { testbed in
            let (machine, simulator, size) = (testbed[2], testbed.simulator, 16 << 20)
            machine.crash()
            try await simulator.loop.sleep(for: .seconds(5))
            try await Self.put(bytes(size), as: "large", in: testbed, through: testbed[0])
            simulator.network.setLine(of: machine, down: rate)
            let before = simulator.network.receivedBytes(of: machine)
            let received = { simulator.network.receivedBytes(of: machine) - before }
            testbed.cluster.restart(machine)
            try await testbed.wait("the repair starts") { _ in received() > 500_000 }
            let (start, first) = (simulator.now, received())
            let isDone = await simulator.poll(every: .milliseconds(100), within: .seconds(120)) {
                testbed.cluster.node(on: machine)?.maintenance?.counters.copiesMade.value == 2
            }
            let share = Double(received() - first) / ((simulator.now - start) / .seconds(1))
            #expect(isDone)
            #expect(share >= 0.7 * Double(rate))
            #expect(received() < size + size / 16)
        }
    }

    @Test(.full) func `an edge behind a slow network reads each slice about once`() throws {
        try Self.testbed(nodeCount: 3).run { testbed in
            let (network, body) = (testbed.simulator.network, bytes(12 << 20))
            try await Self.put(body, as: "large", in: testbed, through: testbed[0])
            let edge = try await testbed.cluster.addNode(
                .edge, zone: "far", by: testbed.cluster.makeOperator())
            try await testbed.simulator.loop.sleep(for: .seconds(5))
            network.setLine(of: edge, down: Self.twoMegabits)
            var client = testbed.client
            client.requestTimeout = .seconds(200)
            let found = try #require(await client.get(try key("large"), through: edge)).get()
            expectEqual(found.body == body, true)
            #expect(network.receivedBytes(of: edge) < body.count / 2 * 3)
        }
    }
}
