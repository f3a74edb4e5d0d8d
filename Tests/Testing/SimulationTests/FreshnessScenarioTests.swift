import Catalog
import IORuntime
import Linearizability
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

/// Tests the edges' caches under concurrent writes, crashes and partitions.
@Suite(.ci) struct FreshnessScenarioTests {
    /// Keeps so few invalidations that the edges' streams are sometimes reset.
    private static func settings() -> SimulatedClusterSettings {
        var settings = SimulatedClusterSettings()
        settings.log.invalidationsKept = 6
        return settings
    }

    /// Every run is checked, and two must cover every path of the cache. A refused fill needs a
    /// race that only some seeds produce, and any new message between nodes changes which.
    @Test func `cached reads stay linearizable under faults`() throws {
        var completeRuns = 0
        for seed in 81...100 as ClosedRange<UInt64> where completeRuns < 2 {
            if try Self.checkRun(seed: seed) { completeRuns += 1 }
        }
        expectEqual(completeRuns, 2)
    }

    /// Runs and checks one seed, and returns whether an edge refused a fill.
    private static func checkRun(seed: UInt64) throws -> Bool {
        let fillsRefused = Mutex<UInt64>(0)
        try Testbed(seed: seed, Self.settings()).run(within: .seconds(900)) { testbed in
            let work = try ReadHeavyWorkload(testbed, seed: seed)
            let loop = testbed.simulator.loop
            let end = testbed.simulator.now + .seconds(25)
            var tasks: [SpawnedTask] = []
            for client in 0..<16 as Range<UInt64> {
                tasks.append(loop.spawn { await work.run(until: end, seed: seed << 8 | client) })
            }
            try await Self.injectFaults(testbed, seed)
            for task in tasks { await task.finished() }
            for (key, operations) in work.history.operations {
                expectEqual(
                    LinearizabilityChecker.check(operations), .linearizable,
                    "\(key), seed \(seed)")
            }
            let nodes = testbed.cluster.machines.compactMap { testbed.cluster.node(on: $0) }
            let counters = nodes.map(\.access.counters.heads)
            func total(_ counter: KeyPath<HeadCounters, Counter>) -> UInt64 {
                counters.reduce(0) { $0 + $1[keyPath: counter].value }
            }
            #expect(total(\.hits) > 0)
            #expect(total(\.absenceHits) > 0)
            #expect(total(\.streamResets) > 0)
            fillsRefused.withLock { $0 = total(\.fillsRefused) }
        }
        return fillsRefused.withLock { $0 > 0 }
    }

    /// Isolates and pauses random machines, and then crashes and restarts the leader.
    private static func injectFaults(_ testbed: Testbed, _ seed: UInt64) async throws {
        let loop = testbed.simulator.loop
        var generator = SeededGenerator(seed: seed)
        for _ in 0..<2 {
            try await loop.sleep(for: .seconds(2))
            let isolated = testbed[generator.below(5)]
            testbed.simulator.network.isolate(isolated)
            try await loop.sleep(for: .seconds(2))
            testbed.simulator.network.heal()
            try await loop.sleep(for: .seconds(2))
            let slow = testbed[generator.below(5)]
            slow.pause()
            try await loop.sleep(for: .milliseconds(1_500))
            slow.resume()
        }
        let dead = try await testbed.leader()
        dead.crash()
        try await loop.sleep(for: .seconds(1))
        testbed.cluster.restart(dead)
    }

    @Test func `a link shows changes quickly, and a partitioned edge stops serving stale data`()
        throws
    {
        try Testbed(seed: 91).run { testbed in
            let key = try key("a")
            let edge = testbed[3]
            try await testbed.retry { await $0.put(key, bytes(300, 1), through: testbed[0]) }
            try await expectEqual(Self.size(of: key, testbed, edge), 300)
            // Repeat the read, so that the edge caches the object.
            for _ in 0..<3 { try await expectEqual(Self.size(of: key, testbed, edge), 300) }
            try await testbed.retry { await $0.put(key, bytes(400, 2), through: testbed[0]) }
            try await testbed.simulator.loop.sleep(for: .milliseconds(150))
            try await expectEqual(Self.size(of: key, testbed, edge), 400)

            testbed.simulator.network.isolate(edge)
            let others = testbed.others(than: edge)
            try await testbed.retry { await $0.put(key, bytes(500, 3), through: others[0]) }
            let cutOff = testbed.simulator.now
            var lastSuccess = cutOff
            while testbed.simulator.now - cutOff < .seconds(12) {
                if try await Self.size(of: key, testbed, edge) == 400 {
                    lastSuccess = testbed.simulator.now
                }
                try await testbed.simulator.loop.sleep(for: .milliseconds(100))
            }
            #expect(lastSuccess > cutOff, "slightly stale data is served for a while")
            #expect(lastSuccess - cutOff < .milliseconds(5_500))
            testbed.simulator.network.heal()
            try await testbed.wait("the edge shows the new version") { _ in true }
            for _ in 0..<100 {
                if try await Self.size(of: key, testbed, edge) == 500 { return }
                try await testbed.simulator.loop.sleep(for: .milliseconds(100))
            }
            Issue.record("the edge did not recover")
        }
    }

    /// Returns an object's size as a link would see it, or `nil` if the read fails.
    private static func size(
        of key: ObjectKey, _ testbed: Testbed, _ machine: SimulatedNode
    ) async throws -> UInt64? {
        let node = try #require(testbed.cluster.node(on: machine))
        let bucket = testbed.client.bucket
        let environment = machine.environment
        let result = await testbed.cluster.run(on: machine, timeout: .seconds(30)) {
            () -> Result<ObjectHead, AccessError> in
            do {
                return .success(
                    try await node.access.head(
                        key, in: bucket, age: .bounded,
                        deadline: environment.now + .milliseconds(300)))
            } catch { return .failure(AccessError(of: error)) }
        }
        guard case .success(let head) = result else { return nil }
        return head.size
    }
}

/// Clients that mostly read a few objects, through random nodes.
private final class ReadHeavyWorkload: Sendable {
    let history = ObjectHistory()
    private let testbed: Testbed
    private let keys: [ObjectKey]
    private let nextValue = Mutex<UInt64>(1)

    init(_ testbed: Testbed, seed: UInt64) throws {
        self.testbed = testbed
        self.keys = try (0..<4).map { try key("key \($0)") }
    }

    func run(until end: Instant, seed: UInt64) async {
        var generator = SeededGenerator(seed: StableHash.mix(seed))
        let loop = self.testbed.simulator.loop
        while loop.now < end {
            let pause = generator.duration(in: .zero...(.milliseconds(120)))
            do { try await loop.sleep(for: pause) } catch { return }
            guard let key = generator.pick(self.keys),
                let machine = generator.pick(self.testbed.cluster.running)
            else { continue }
            switch generator.below(100) {
            case ..<72: await self.get(key, through: machine)
            case ..<88: await self.put(key, through: machine, &generator)
            default: await self.delete(key, through: machine)
            }
        }
    }

    private func get(_ key: ObjectKey, through machine: SimulatedNode) async {
        let call = self.history.mark()
        switch await self.testbed.client.get(key, through: machine) {
        case .success(let found):
            self.history.note(key, .get, .read(Self.value(of: found.body)), call: call)
        case .failure(.noSuchKey): self.history.note(key, .get, .read(nil), call: call)
        case .failure(let error): self.expectTransient(error)
        case nil: break
        }
    }

    private func put(
        _ key: ObjectKey, through machine: SimulatedNode, _ generator: inout SeededGenerator
    ) async {
        let value = self.nextValue.withLock { next in
            defer { next += 1 }
            return next
        }
        var writer = ByteWriter()
        writer.write(value)
        let body = writer.bytes + generator.bytes(generator.below(400))
        let call = self.history.mark()
        let result = await self.testbed.client.put(key, body, through: machine)
        self.note(key, .put(value, .none), result.map { $0.map { _ in true } }, call: call)
    }

    private func delete(_ key: ObjectKey, through machine: SimulatedNode) async {
        let call = self.history.mark()
        let result = await self.testbed.client.delete(key, through: machine)
        self.note(key, .delete, result, call: call)
    }

    private func note(
        _ key: ObjectKey, _ action: ObjectOperation.Action,
        _ result: SimulatedClient.Reply<Bool>, call: Int
    ) {
        switch result {
        case .success: self.history.note(key, action, .done, call: call)
        case .failure(.outcomeUnknown), nil:
            self.history.note(key, action, .unknown, call: call)
        case .failure(let error): self.expectTransient(error)
        }
    }

    /// Checks that an error is one that faults can explain.
    private func expectTransient(_ error: AccessError) {
        switch error {
        case .unavailable, .overloaded: break
        case let other: Issue.record("\(other)")
        }
    }

    private static func value(of body: [UInt8]) -> UInt64? {
        var reader = ByteReader(body)
        do throws(FormatError) { return try reader.read() } catch { return nil }
    }
}
