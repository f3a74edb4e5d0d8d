import Catalog
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Synchronization
import Telemetry
import TestSupport
import Testing

/// Tests garbage collection from the client's request to the stores' disks, while machines crash.
@Suite(.short) struct GarbageScenarioTests {
    @Test(arguments: Tier.sample(1...3 as ClosedRange<UInt64>))
    func `overwritten and deleted chunks are collected, and live ones stay`(
        seed: UInt64
    ) throws {
        try Testbed.withShortGracePeriods(seed: 50 + seed).run { testbed in
            let (kept, changed, gone) = (try key("kept"), try key("changed"), try key("gone"))
            for (place, name) in [kept, changed, gone].enumerated() {
                try await testbed.retry {
                    await $0.put(name, bytes(600_000, UInt64(place)), through: testbed[place])
                }
            }
            try await testbed.retry {
                await $0.put(changed, bytes(300_000, 9), through: testbed[3])
            }
            try await testbed.retry { await $0.delete(gone, through: testbed[4]) }
            try await testbed.expectOnlyLiveChunks(of: [kept, changed, gone])
            try await testbed.expect([kept: bytes(600_000, 0), changed: bytes(300_000, 9)])
            #expect(testbed.total { $0.meta?.dutyReports.sweep.marked.value ?? 0 } >= 6)
            #expect(testbed.total { $0.maintenance?.counters.deleted.value ?? 0 } >= 18)
            try await testbed.wait("a recount") {
                $0.total { $0.meta?.dutyReports.recount.recounts.value ?? 0 } > 2
            }
            expectEqual(testbed.total { $0.meta?.dutyReports.recount.corrected.value ?? 0 }, 0)
            expectEqual(testbed.total { $0.meta?.dutyReports.recount.lost.value ?? 0 }, 0)
        }
    }

    @Test(.ci, arguments: Tier.sample(1...2 as ClosedRange<UInt64>))
    func `expired versions are collected, and current ones stay`(
        seed: UInt64
    ) throws {
        try Testbed.withShortGracePeriods(seed: 54 + seed).run { testbed in
            let (changed, gone) = (try key("changed"), try key("gone"))
            try await testbed.retry {
                await $0.enableVersioning(for: .seconds(20), through: testbed[0])
            }
            let first = try await testbed.retry {
                await $0.put(changed, bytes(600_000, 1), through: testbed[1])
            }
            try await testbed.retry { await $0.put(gone, bytes(300_000, 2), through: testbed[2]) }
            try await testbed.retry {
                await $0.put(changed, bytes(300_000, 3), through: testbed[3])
            }
            try await testbed.retry { await $0.delete(gone, through: testbed[4]) }
            // Wait long enough for unreferenced chunks to be collected.
            try await testbed.simulator.loop.sleep(for: .seconds(12))
            let version = VersionName(of: first.version)
            let kept = try await testbed.retry {
                await $0.get(changed, version: version, through: testbed[2])
            }
            expectEqual(kept.body, bytes(600_000, 1))

            let leader = try await testbed.leader()
            leader.crash()
            try await testbed.simulator.loop.sleep(for: .seconds(2))
            testbed.cluster.restart(leader)
            try await testbed.wait("all are back") { $0.cluster.running.count == 5 }
            try await testbed.expectOnlyLiveChunks(of: [changed, gone])
            try await testbed.expect([changed: bytes(300_000, 3)])
            let list = ListVersions(bucket: testbed.client.bucket)
            let left = try await testbed.retry {
                await $0.withAccess(on: testbed[0]) { access, _, deadline in
                    try await access.list(list, deadline: deadline)
                }
            }
            expectEqual(left.entries.map(\.key), [changed])
        }
    }

    @Test(.ci, arguments: Tier.sample(1...2 as ClosedRange<UInt64>))
    func `the chunks of an upload whose edge crashed before the commit are collected`(seed: UInt64)
        throws
    {
        try Testbed.withShortGracePeriods(seed: 60 + seed).run { testbed in
            let (kept, never) = (try key("kept"), try key("never"))
            try await testbed.retry { await $0.put(kept, bytes(600_000), through: testbed[0]) }
            let before = try await testbed.inventories()
            let edge = testbed[2]
            testbed.put(never, pausing: .seconds(3_600), through: edge)
            // Wait until a chunk has reached the stores.
            while try await testbed.inventories() == before {
                try await testbed.simulator.loop.sleep(for: .milliseconds(50))
            }
            edge.crash()
            try await testbed.simulator.loop.sleep(for: .seconds(2))
            testbed.cluster.restart(edge)
            try await testbed.wait("the edge is back") { $0.cluster.running.count == 5 }
            try await testbed.expectOnlyLiveChunks(of: [kept, never])
            try await testbed.expect([kept: bytes(600_000)])
            #expect(testbed.total { $0.maintenance?.counters.marked.value ?? 0 } > 0)
        }
    }

    @Test(.ci) func `a scan that takes longer than the store's uptime still finishes`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 1
        settings.maintenance.chunksPerStep = 1
        settings.maintenance.stepPause = .seconds(10)
        try Testbed(seed: 63, settings).run { testbed in
            for number in 0..<12 as Range<UInt64> {
                let name = try key("file \(number)")
                try await testbed.retry {
                    await $0.put(name, bytes(20_000, number), through: testbed[0])
                }
            }
            try await testbed.simulator.loop.sleep(for: .seconds(90))
            // The first run finishes the scan, and the second starts the next one.
            for scans in [1, 0] as [UInt64] {
                testbed[0].crash()
                testbed.cluster.restart(testbed[0])
                try await testbed.simulator.loop.sleep(for: .seconds(90))
                expectEqual(testbed.total { $0.maintenance?.counters.scans.value ?? 0 }, scans)
            }
        }
    }

    @Test(.ci) func `an upload that exceeds its lifetime is aborted`() throws {
        try Testbed.withShortGracePeriods(seed: 72, orphanGrace: .seconds(3_600)).run { testbed in
            let result = testbed.put(try key("slow"), pausing: .seconds(31), through: testbed[2])
            try await testbed.wait("the response") { _ in result.value != nil }
            guard case .failure(.unavailable) = result.value else {
                Issue.record("\(String(describing: result.value))")
                return
            }
            try expectEqual(testbed.node(2).access.counters.writes.uploadsOverdue.value, 1)
        }
    }

    @Test(.full, arguments: Tier.sample(1...6 as ClosedRange<UInt64>))
    func `stores hold exactly the live chunks after random crashes`(seed: UInt64) throws {
        try Testbed.withShortGracePeriods(seed: 80 + seed).run { testbed in
            var random = SeededGenerator(seed: seed)
            var model: [ObjectKey: [UInt8]] = [:]
            let keys = try (0..<4).map { try key("object-\($0)") }
            let chaos = testbed.simulator.loop.spawn {
                var random = SeededGenerator(seed: seed + 1_000)
                await testbed.crashRepeatedly(12, &random)
            }
            for round in 0..<24 as Range<UInt64> {
                let name = try #require(keys.randomElement(using: &random))
                let body = bytes(
                    Int.random(in: 100_000...500_000, using: &random), seed << 8 + round)
                let isDelete = Int.random(in: 0..<4, using: &random) == 0
                if isDelete {
                    try await testbed.retryOnAnyNode { await $0.delete(name, through: $1) }
                    model[name] = nil
                } else {
                    try await testbed.retryOnAnyNode { await $0.put(name, body, through: $1) }
                    model[name] = body
                }
                let pause = Duration.milliseconds(Int.random(in: 0...900, using: &random))
                try await testbed.simulator.loop.sleep(for: pause)
            }
            await chaos.finished()
            try await testbed.wait("all are back") { $0.cluster.running.count == 5 }
            try await testbed.expectOnlyLiveChunks(of: keys)
            try await testbed.expect(model)
            expectEqual(testbed.total { $0.meta?.dutyReports.recount.lost.value ?? 0 }, 0)
        }
    }
}

extension Testbed {
    /// The eventual result of a background put.
    final class Outcome: Sendable {
        private let state = Mutex<SimulatedClient.Reply<StoredObject>?>(nil)
        var value: SimulatedClient.Reply<StoredObject>? { self.state.withLock { $0 } }
        func set(_ result: SimulatedClient.Reply<StoredObject>) {
            self.state.withLock { $0 = .some(result) }
        }
    }

    /// Starts a put of two chunks whose sender pauses after the first.
    @discardableResult
    func put(
        _ key: ObjectKey, pausing pause: Duration, through machine: SimulatedNode
    ) -> Outcome {
        let outcome = Outcome()
        var slowClient = self.client
        slowClient.requestTimeout = .seconds(600)
        let client = slowClient
        self.simulator.loop.spawn {
            let result = await client.put(key, through: machine) { loop in
                StallingSource(bytes(262_144, 3), pause: pause, then: bytes(100_000, 4), on: loop)
            }
            outcome.set(result)
        }
        return outcome
    }

    /// Crashes `count` random machines, each after the previous one has rejoined.
    fileprivate func crashRepeatedly(_ count: Int, _ random: inout SeededGenerator) async {
        for _ in 0..<count {
            let machine = self[Int.random(in: 0..<5, using: &random)]
            let uptime = Duration.milliseconds(Int.random(in: 100...1_500, using: &random))
            let death = Duration.milliseconds(Int.random(in: 100...1_500, using: &random))
            do {
                try await self.simulator.loop.sleep(for: uptime)
                if Bool.random(using: &random) { machine.crash() } else { machine.powerCut() }
                try await self.simulator.loop.sleep(for: death)
                self.cluster.restart(machine)
                try await self.wait("it is back") { $0.cluster.running.count == 5 }
            } catch { return }
        }
    }

    /// Retries an idempotent request on each node in turn, until it succeeds.
    fileprivate func retryOnAnyNode<Value>(
        _ request: (SimulatedClient, SimulatedNode) async -> SimulatedClient.Reply<Value>
    ) async throws {
        let end = self.simulator.now + .seconds(60)
        var turn = 0
        while true {
            let running = self.cluster.running
            if !running.isEmpty {
                turn += 1
                if case .success = await request(self.client, running[turn % running.count]) {
                    return
                }
            }
            guard self.simulator.now < end else {
                throw Timeout(reason: "no node completed the request")
            }
            try await self.simulator.loop.sleep(for: .milliseconds(50))
        }
    }
}
