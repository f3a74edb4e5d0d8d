import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import Telemetry
import TestSupport
import Testing
import Wire

/// Counts the messages, syncs and calls of small writes on five nodes, and checks that batching
/// keeps nobody waiting. Each rule must fail once its bug is planted.
@Suite(.ci) struct ReplicationCostTests {
    private final class Box<Value: Sendable>: Sendable {
        let value: Mutex<Value>

        init(_ value: Value) { self.value = Mutex(value) }
    }

    /// Runs a scenario after some writes, by which the leader has chosen its fast followers.
    private static func measure<Value: Sendable>(
        planting bug: PlantedBug? = nil, _ settings: SimulatedClusterSettings = .init(),
        _ scenario: @escaping @Sendable (Testbed) async throws -> Value
    ) throws -> Value {
        let result = Box<Value?>(nil)
        try SimulatedHooks(seed: 1, bug: bug).whileInstalled {
            try Testbed(seed: 61, settings).run { testbed in
                try await testbed.simulator.loop.sleep(for: .seconds(15))
                for index in 0..<10 { try await testbed.write(through: testbed[index % 5]) }
                let value = try await scenario(testbed)
                result.value.withLock { $0 = value }
            }
        }
        return try #require(result.value.withLock { $0 })
    }

    // MARK: Counts

    /// Per write, and across all nodes. Heartbeats are included.
    private struct Costs: Sendable {
        var messages = 0.0
        var syncs = 0.0
        var applyBatches = 0.0
        var calls = 0.0

        mutating func add(_ testbed: Testbed, weight: Double) throws {
            for node in try (0..<5).map(testbed.node) {
                let counters = try #require(node.meta).counters
                let batches = counters.batches
                self.messages += weight * Double(batches.messages.value + batches.heartbeats.value)
                self.syncs += weight * Double(counters.logSyncs.value)
                self.applyBatches += weight * Double(batches.applied.value)
                self.calls += weight * Double(node.cluster.counters.commandCalls.value)
            }
        }
    }

    private static func costs(clients: Int) throws -> Costs {
        try Self.measure { testbed in
            let rounds = 640 / clients
            var costs = Costs()
            try costs.add(testbed, weight: -1 / 640)
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<clients {
                    group.addTask {
                        for _ in 0..<rounds { try await testbed.write(through: testbed[0]) }
                    }
                }
            }
            try costs.add(testbed, weight: 1 / 640)
            return costs
        }
    }

    @Test func `a lone write costs little more than two round trips and three syncs`() throws {
        let costs = try Self.costs(clients: 1)
        #expect((4...5.5).contains(costs.messages))
        #expect((3...3.5).contains(costs.syncs))
        #expect((1...1.7).contains(costs.applyBatches))
        #expect((0.99...1.01).contains(costs.calls))
    }

    @Test func `concurrent writes share calls, messages and syncs`() throws {
        let costs = try Self.costs(clients: 32)
        #expect(costs.messages < 0.4)
        #expect(costs.syncs < 0.2)
        #expect(costs.calls < 0.1)
    }

    // MARK: Waiting

    @Test(arguments: [nil, PlantedBug.keepSlowFollower])
    func `a follower that stalls delays a write by a few round trips`(bug: PlantedBug?) throws {
        let longest = try Self.measure(planting: bug) { testbed in
            let leader = try await testbed.leader()
            var spans: [Duration] = []
            for round in 0..<16 {
                let follower = testbed.others(than: leader)[round % 4]
                follower.pause()
                for _ in 0..<5 { spans.append(try await testbed.write(through: leader)) }
                follower.resume()
                for _ in 0..<20 { try await testbed.write(through: leader) }
            }
            return spans.max() ?? .zero
        }
        #expect((longest < .milliseconds(18)) == (bug == nil), "\(longest)")
    }

    @Test(arguments: [nil, PlantedBug.readWithoutFlush])
    func `a read after a write never waits for a batch`(bug: PlantedBug?) throws {
        let longest = try Self.measure(planting: bug) { testbed in
            let name = try key("read")
            try await testbed.retry { await $0.put(name, bytes(100), through: testbed[0]) }
            try await testbed.expect([name: bytes(100)])
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            var spans: [Duration] = []
            for round in 0..<30 {
                try await testbed.write(through: testbed[0])
                let start = testbed.simulator.now
                try await testbed.retry { await $0.get(name, through: testbed[round % 5]) }
                spans.append(testbed.simulator.now - start)
            }
            return spans.max() ?? .zero
        }
        #expect((longest < .milliseconds(8)) == (bug == nil), "\(longest)")
    }

    @Test(arguments: [nil, PlantedBug.holdBatch])
    func `every edge learns of a write within 50 ms`(bug: PlantedBug?) throws {
        let longest = try Self.measure(planting: bug) { testbed in
            let (simulator, last) = (testbed.simulator, Box([Instant?](repeating: nil, count: 5)))
            let slot = testbed.client.bucket.slot
            let group = try #require(try testbed.node(0).cluster.group(owning: slot))
            for index in 0..<5 {
                let streams = try testbed.node(index).access.headCache
                streams.watch { _, _ in last.value.withLock { $0[index] = simulator.now } }
                streams.follow(group)
            }
            var spans: [Duration] = []
            for _ in 0..<20 {
                try await testbed.write(through: testbed[0])
                try await testbed.write(through: testbed[0])
                let acknowledged = simulator.now
                try await simulator.loop.sleep(for: .milliseconds(413))
                spans += try last.value.withLock { $0 }.map { try #require($0) - acknowledged }
            }
            return spans.max() ?? .zero
        }
        #expect((longest < .milliseconds(50)) == (bug == nil), "\(longest)")
    }

    @Test(arguments: [nil, PlantedBug.waitForWholeCall])
    func `a result doesn't wait for another tenant's command in its call`(bug: PlantedBug?) throws {
        var settings = SimulatedClusterSettings()
        settings.log.overlayEntries = 1
        let backlog = try Self.measure(planting: bug, settings) { testbed in
            let leader = try await testbed.leader()
            let meta = try #require(testbed.cluster.node(on: leader)?.meta)
            let delete = DeleteObject(bucket: testbed.client.bucket, key: try key("absent"))
            let edge = try #require(testbed.cluster.node(on: testbed.others(than: leader)[0]))
            let heavy = ProposeRequest(
                group: try #require(edge.cluster.group(owning: delete.bucket.slot)),
                encoded: Array(repeating: CatalogCommand(delete).encoded, count: 500))
            let (eve, waiting) = (TenantContext(.user("eve")), Box(40))
            for _ in 0..<40 {
                meta.loop.spawn(for: eve) {
                    _ = await meta.propose(heavy)
                    waiting.value.withLock { $0 -= 1 }
                }
            }
            let calls = edge.cluster.counters.commandCalls.value
            let backlogs = Box<[String: Int]>([:])
            for name in ["eve", "ada"] {
                edge.cluster.loop.spawn(for: TenantContext(.user(name))) {
                    let deadline = edge.cluster.loop.now + .seconds(10)
                    let outcome = try? await edge.cluster.submit(delete, deadline: deadline)
                    expectEqual(outcome, .objectDeleted(existed: false))
                    backlogs.value.withLock { $0[name] = waiting.value.withLock { $0 } }
                }
            }
            try await testbed.wait("both results") { _ in backlogs.value.withLock { $0.count == 2 }
            }
            expectEqual(edge.cluster.counters.commandCalls.value, calls + 1)
            return backlogs.value.withLock { $0["ada"] ?? 0 }
        }
        #expect((backlog > 30) == (bug == nil), "\(backlog) of eve's proposals were left")
    }
}

extension Testbed {
    /// Writes a small object, and returns how long that took.
    @discardableResult
    fileprivate func write(through machine: SimulatedNode) async throws -> Duration {
        let (name, start) = (try key("small"), self.simulator.now)
        try await self.retry { await $0.put(name, bytes(100), through: machine) }
        return self.simulator.now - start
    }
}
