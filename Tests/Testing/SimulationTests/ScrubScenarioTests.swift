import ChunkProtocol
import ChunkStore
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import TestSupport
import Testing

@Suite(.short) struct ScrubScenarioTests {
    private static func run(
        period: Duration = .seconds(86_400),
        _ test: @escaping @Sendable (Testbed) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.maintenance.scrubPeriod = period
        settings.maintenance.scrubBytesPerSecond = 300_000
        try Testbed(seed: 76, settings).run { testbed in
            _ = try await testbed.putLarge(4)
            try await testbed.wait("every store has every chunk") { testbed in
                let counts = (0..<3).map {
                    try? testbed.node($0).store?.counters.chunksStored.value
                }
                return Set(counts).count == 1
            }
            try await test(testbed)
        }
    }

    /// Runs `holdfast scrub`, and returns each store's report.
    private static func scrub(_ testbed: Testbed) async throws -> [Scrubs.Report] {
        let admin = testbed.cluster.makeOperator()
        let reports = await testbed.cluster.run(
            on: testbed.cluster.clientMachine, timeout: .seconds(120)
        ) { () -> [Scrubs.Report] in
            let scrubs = try? await Scrubs(of: admin, node: nil)
            return await scrubs?.run { _ in } ?? []
        }
        return try #require(reports)
    }

    private static func status(_ index: Int, _ testbed: Testbed) -> ScrubStatus? {
        testbed.cluster.node(on: testbed[index])?.maintenance?.scrubStatus
    }

    private static func corrupt(_ machine: SimulatedNode) throws {
        let path = try #require(StoredSegment.path(on: machine))
        #expect(machine.disk.flipBits(0x10, in: path, at: 10_000))
    }

    @Test func `an operator's scrub finds a bad chunk, and the next finds it repaired`() throws {
        try Self.run { testbed in
            try Self.corrupt(testbed[1])
            let first = try await Self.scrub(testbed)
            expectEqual(first.map { $0.status?.badChunks }, [0, 1, 0])
            try await testbed.wait("the repair is logged") { testbed in
                testbed.total { $0.maintenance?.counters.copiesMade.value ?? 0 } > 0
            }
            expectEqual(
                testbed.simulator.trace.lines.count { $0.contains("repaired a bad chunk") }, 1)
            let second = try await Self.scrub(testbed)
            expectEqual(second.map { $0.status?.badChunks }, [0, 0, 0])
        }
    }

    /// A crash can leave a chunk on two disks. Repair would be content with the intact record.
    @Test(arguments: [[0], [1], [0, 1]])
    func `a scrub deletes a bad record only if another disk has an intact one`(bad: [Int]) throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.chunkDisks) = (1, [64 << 30, 64 << 30])
        try Testbed(seed: 76, settings).run { testbed in
            let name = try key("one-chunk")
            try await testbed.retry { await $0.put(name, bytes(200_000), through: testbed[0]) }
            let store = try #require(testbed.node(0).store)
            _ = await testbed.cluster.run(on: testbed[0]) {
                guard let row = try? await store.inventory(after: nil, limit: 1).first,
                    case (.found(let frames, _), let body) = await store.copy(of: row.name)
                else { return }
                let request = PutChunkRequest(name: row.name, slot: row.slot, frames: frames)
                for disk in store.disks { _ = await disk.run { await $0.put(request, [body]) } }
            }
            for disk in bad.map({ testbed[0].chunkDisks[$0] }) {
                let path = try #require(disk.filePaths.first { $0.hasSuffix(".segment") })
                #expect(disk.flipBits(0x10, in: path, at: 10_000))
            }
            for count in bad.count == 1 ? [1, 0] : [2, 2] as [UInt64] {
                try await testbed.simulator.loop.sleep(for: .seconds(10))
                try await expectEqual(Self.scrub(testbed).map { $0.status?.badChunks }, [count])
            }
            if bad.count == 1 { try await testbed.expect([name: bytes(200_000)]) }
        }
    }

    @Test func `a scrub doesn't count a stray copy, which nothing would repair`() throws {
        var settings = SimulatedClusterSettings()
        settings.maintenance.orphanGrace = .seconds(3_600)
        try Testbed(seed: 76, settings).run { testbed in
            let name = try key("one-chunk")
            try await testbed.retry { await $0.put(name, bytes(200_000), through: testbed[0]) }
            let held = try await testbed.inventories()
            let holder = try #require(held.firstIndex { !$0.isEmpty })
            let other = try #require(held.firstIndex { $0.isEmpty })
            let chunk = try #require(held[holder].first)
            try await testbed.copy(chunk, from: testbed[holder], to: testbed[other])
            try Self.corrupt(testbed[other])
            let reports = try await Self.scrub(testbed)
            expectEqual(reports.map { $0.status?.badChunks }, [0, 0, 0, 0, 0])
            try expectEqual(testbed.node(other).maintenance?.counters.corrupt.value, 1)
        }
    }

    @Test func `a scrub counts a deleted object's copy, which an upload could still reuse`() throws
    {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.sweep.grace) = (1, .seconds(3_600))
        try Testbed(seed: 76, settings).run { testbed in
            let name = try key("one-chunk")
            try await testbed.retry { await $0.put(name, bytes(200_000), through: testbed[0]) }
            try await testbed.retry { await $0.delete(name, through: testbed[0]) }
            try await testbed.simulator.loop.sleep(for: .seconds(61))
            try Self.corrupt(testbed[0])
            try await expectEqual(Self.scrub(testbed).map { $0.status?.badChunks }, [1])
        }
    }

    @Test func `a scrub reports a store that is down, and doesn't wait for it`() throws {
        try Self.run { testbed in
            testbed[2].crash()
            let reports = try await Self.scrub(testbed)
            expectEqual(reports.map { $0.pass?.percent }, [100, 100, nil])
        }
    }

    @Test(.ci) func `a scrub that was due while its node was down is caught up`() throws {
        try Self.run(period: .seconds(60)) { testbed in
            testbed[1].crash()
            try await testbed.simulator.loop.sleep(for: .seconds(60))
            let restarted = testbed.simulator.now
            testbed.cluster.restart(testbed[1])
            try await testbed.wait("it has run") {
                Self.status(1, $0)?.last?.checkedChunks ?? 0 > 0
            }
            #expect(testbed.simulator.now - restarted < .seconds(20))
        }
    }

    @Test(.ci) func `each disk is scrubbed at the full rate, which can change during a scrub`()
        throws
    {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.chunkDisks) = (1, [1 << 30, 1 << 30, 1 << 30])
        settings.maintenance.scrubBytesPerSecond = 100_000
        try Testbed(seed: 76, settings).run { testbed in
            _ = try await testbed.putLarge(16)
            let (loop, start) = (testbed.simulator.loop, testbed.simulator.now)
            try await expectEqual(Self.scrub(testbed).map { $0.pass?.checkedChunks }, [32])
            let slow = testbed.simulator.now - start
            // One disk after another would take 48 s.
            #expect(slow > .seconds(13) && slow < .seconds(32))
            let maintenance = try #require(try testbed.node(0).maintenance)
            loop.spawn {
                try? await loop.sleep(for: .seconds(3))
                _ = maintenance.throttle(MaintenanceRates(repair: 0, scrub: 1 << 30))
            }
            try await expectEqual(Self.scrub(testbed).map { $0.pass?.checkedChunks }, [32])
            #expect(testbed.simulator.now - start - slow < .seconds(10))

            testbed[0].chunkDisks[1].state = .failed
            try await loop.sleep(for: .seconds(30))
            try await expectEqual(Self.scrub(testbed).map { $0.pass?.skippedDisks }, [1])
        }
    }

    @Test(.ci) func `a restart continues a scrub where it stopped`() throws {
        try Self.run(period: .seconds(40)) { testbed in
            try await testbed.wait("a scrub is under way") {
                Self.status(1, $0)?.current?.checkedChunks == 2
            }
            let maintenance = try #require(try testbed.node(1).maintenance)
            _ = await testbed.cluster.run(on: testbed[1]) { await maintenance.stop() }
            let stopped = try #require(maintenance.scrubStatus.current)
            testbed[1].crash()
            testbed.cluster.restart(testbed[1])
            try await testbed.wait("it ends") {
                Self.status(1, $0)?.last?.started == stopped.started
            }
            let read = try testbed.node(1).maintenance?.counters.scrubbed.value
            expectEqual(read, stopped.totalChunks - stopped.checkedChunks)
        }
    }
}
