import Catalog
import ChunkStore
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// Tests reads with corrupt copies, slow stores and slow clients.
@Suite(.ci) struct ReadScenarioTests {
    @Test(.full) func `reads are correct and fast with one corrupt store and one slow store`()
        throws
    {
        // A single run may learn which store is slow without hedging any read.
        let hedgedReads = Counter()
        for seed in 21...24 as ClosedRange<UInt64> { try Self.readWithBadStores(seed, hedgedReads) }
        #expect(hedgedReads.value > 0)
    }

    private static func readWithBadStores(_ seed: UInt64, _ hedgedReads: Counter) throws {
        try Testbed(seed: seed).run { testbed in
            let objects = try (1...12).map { (try key("object \($0)"), bytes(500_000, $0)) }
            for (key, body) in objects {
                try await testbed.retry { await $0.put(key, body, through: testbed[0]) }
            }
            // Let the edge learn the stores' normal latencies.
            for _ in 0..<4 { _ = try await Self.read(objects, testbed) }
            let baseline = try await Self.read(objects, testbed)

            // Corrupt the local store, which is tried first, and slow down the busiest other one.
            Self.rot(testbed[0])
            // Avoid the bucket's leader: it must apply the reports of bad copies, and reads would
            // wait for that.
            let leader = try await testbed.leader()
            let slow = try #require(
                testbed.others(than: testbed[0]).filter { $0 !== leader }.max {
                    Self.reads(of: $0, testbed) < Self.reads(of: $1, testbed)
                })
            slow.disk.conditions.slowdown = 300
            // Keep its metadata in memory.
            slow.disk.conditions.uncachedLookupProbability = 0
            var spans: [Duration] = []
            for _ in 0..<4 { spans += try await Self.read(objects, testbed) }

            let worst = try #require(spans.max())
            let worstBaseline = try #require(baseline.max())
            #expect(
                worst < worstBaseline + .milliseconds(250), "usually \(worstBaseline), now \(worst)"
            )
            let counters = try testbed.node(0).access.counters.stores
            hedgedReads.add(counters.hedgedReads.value)
            #expect(counters.framesCorrupt.value > 0)
            #expect(counters.copiesNeedingRepair.value > 0)
            try await testbed.wait("the bad copies are reported") { testbed in
                (try? testbed.node(0).access.counters.stores.badCopiesReported.value) ?? 0 > 0
            }
            expectEqual(counters.badCopiesNotReported.value, 0)
        }
    }

    /// Reads and verifies every object, and returns the latencies.
    private static func read(
        _ objects: [(ObjectKey, [UInt8])], _ testbed: Testbed
    ) async throws -> [Duration] {
        var spans: [Duration] = []
        for (key, body) in objects {
            let began = testbed.simulator.now
            let found = try await testbed.retry { await $0.get(key, through: testbed[0]) }
            spans.append(testbed.simulator.now - began)
            let isSame = found.body == body
            #expect(isSame)
        }
        return spans
    }

    private static func reads(of machine: SimulatedNode, _ testbed: Testbed) -> UInt64 {
        testbed.cluster.node(on: machine)?.store?.counters.framesRead.value ?? 0
    }

    /// Flips a bit in every frame of a machine's store.
    private static func rot(_ machine: SimulatedNode) {
        for path in machine.disk.filePaths where path.hasSuffix(".segment") {
            var offset: UInt64 = 20_000
            while machine.disk.flipBits(0x10, in: path, at: offset) { offset += 40_000 }
        }
    }

    @Test func `a thousand stalled readers stay within the budget, and another makes progress`()
        throws
    {
        var settings = SimulatedClusterSettings()
        settings.access.chunkBytes = 1 << 20
        settings.access.cacheBytes = 16 << 20
        settings.access.readBudgetBytes = 96 << 20
        try Testbed(seed: 25, settings).run { testbed in
            let key = try key("film")
            let body = bytes(2 << 20)
            try await testbed.retry { await $0.put(key, body, through: testbed[0]) }
            let access = try testbed.node(0).access
            let bucket = testbed.client.bucket
            let loop = testbed[0].environment.simulatedLoops[0]
            let heldBytes = await testbed.cluster.run(on: testbed[0], timeout: .seconds(120)) {
                () -> Result<Int, AccessError> in
                do {
                    var stalled: [ObjectReader] = []
                    for _ in 0..<1000 {
                        let reader = try await access.read(
                            key, in: bucket, on: loop, deadline: loop.now + .seconds(20))
                        _ = try await reader.next()
                        stalled.append(reader)
                    }
                    let heldBytes = access.slices.budget.held
                    let reader = try await access.read(
                        key, in: bucket, on: loop, deadline: loop.now + .seconds(20))
                    var found: [UInt8] = []
                    while let part = try await reader.next() { found += part }
                    let isSame = found == body
                    #expect(isSame)
                    expectEqual(stalled.count, 1000)
                    return .success(heldBytes)
                } catch { return .failure(AccessError(of: error)) }
            }
            #expect(try #require(heldBytes).get() <= 2 << 20)
            expectEqual(access.slices.budget.held, 0)
        }
    }
}
