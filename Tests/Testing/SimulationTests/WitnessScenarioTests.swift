import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Node
import OrderedStorage
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import TestSupport
import Testing

/// One replica's store hides or loses rows, and nothing is destroyed on its word.
struct WitnessScenarioTests {
    private static let (heads, manifests) = (CatalogFamilies.heads, CatalogFamilies.manifests)

    private static func testbed(nodes: Int, compares: Bool = false) throws -> Testbed {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = nodes
        settings.sweep.recountPeriod = compares ? .seconds(3_600) : .seconds(3)
        settings.maintenance.pullPeriod = .milliseconds(500)
        settings.maintenance.orphanGrace = compares ? .seconds(3_600) : .seconds(4)
        settings.maintenance.scanPeriod = .seconds(2)
        if compares {
            (settings.sweep.comparisonPeriod, settings.sweep.comparisonDelay) = (
                .seconds(5), .seconds(2)
            )
        }
        return try Testbed(settings)
    }

    private static func fill(_ testbed: Testbed) async throws -> [ObjectKey: [UInt8]] {
        var objects: [ObjectKey: [UInt8]] = [:]
        for number in 1...6 as ClosedRange<UInt64> {
            let (name, content) = (try key("file-\(number)"), bytes(20_000, number))
            try await testbed.retry { await $0.put(name, content, through: testbed[0]) }
            objects[name] = content
        }
        return objects
    }

    /// Waits for longer than it takes to delete a chunk, and expects that none was.
    private static func expectNothingDeleted(
        of objects: [ObjectKey: [UInt8]], in testbed: Testbed
    ) async throws {
        try await testbed.simulator.loop.sleep(for: .seconds(20))
        expectEqual(testbed.total { $0.meta?.dutyReports.recount.corrected.value ?? 0 }, 0)
        expectEqual(testbed.total { $0.maintenance?.counters.deleted.value ?? 0 }, 0)
        try await testbed.expect(objects)
    }

    private static func rebuilt(in testbed: Testbed) -> [String] {
        testbed.cluster.running.filter {
            testbed.cluster.node(on: $0)?.meta?.counters.snapshots.installed.value ?? 0 > 0
        }.map(\.name)
    }

    private static func awaitComparisons(in testbed: Testbed) async throws {
        try await testbed.simulator.loop.sleep(for: .seconds(20))
    }

    private static func change(
        on machine: SimulatedNode, in testbed: Testbed, _ batch: WriteBatch
    ) async throws {
        let store = try testbed.store(on: machine)
        try await machine.environment.blocking(.metadata) { try store.write(batch, .unlogged) }
    }

    @Test(arguments: [1, 3])
    func `a recount frees nothing that a leader's scan has missed`(nodes: Int) throws {
        try Self.testbed(nodes: nodes).run { testbed in
            let (objects, leader) = (try await Self.fill(testbed), try await testbed.leader())
            try await testbed.skipHalf(of: Self.manifests, on: leader)
            try await Self.expectNothingDeleted(of: objects, in: testbed)
            expectEqual(Self.rebuilt(in: testbed), nodes == 1 ? [] : [leader.name])
            await expectEqual(
                testbed.replicaDamage(),
                nodes == 1 ? ["a scan leaves out rows of the family 'manifests'"] : [])
        }
    }

    @Test func `a sole voter leaves a count that is too high`() throws {
        try Self.testbed(nodes: 1).run { testbed in
            let objects = try await Self.fill(testbed)
            let (meta, group) = (try #require(try testbed.node(0).meta), try testbed.dataGroup())
            let name = try #require(await testbed.liveChunks(of: [key("file-1")]).first)
            let chunk = ChunkKey(slot: testbed.client.bucket.slot, name: name)
            let raise = CorrectReferences(
                asOf: .zero, chunks: [.init(key: chunk, delta: 2, sealedLength: 0)])
            let outcome = await testbed.cluster.run(on: testbed[0]) {
                await meta.propose(raise, in: group)
            }
            expectEqual(outcome ?? nil, .chunks([.done]))
            try await Self.expectNothingDeleted(of: objects, in: testbed)
            #expect(meta.dutyReports.recount.skipped.value > 0)
            await expectEqual(testbed.replicaDamage(), [])
        }
    }

    /// With its manifests, the recount finds the chunks first. Without them, the stores do.
    @Test(arguments: [true, false])
    func `a chunk's row that only the leader has lost is not overwritten`(hasManifests: Bool) throws
    {
        try Self.testbed(nodes: 3).run { testbed in
            let (objects, leader) = (try await Self.fill(testbed), try await testbed.leader())
            var batch = WriteBatch()
            batch.delete(CatalogFamilies.rows, in: BackupRows.chunks)
            if !hasManifests { batch.delete(Self.manifests, in: .all) }
            try await Self.change(on: leader, in: testbed, batch)
            try await Self.expectNothingDeleted(of: objects, in: testbed)
            expectEqual(testbed.total { $0.meta?.dutyReports.sweep.authorized.value ?? 0 }, 0)
            expectEqual(Self.rebuilt(in: testbed), [leader.name])
        }
    }

    @Test func `a store's report to its own node ends in time, although the state is slow`() throws
    {
        try Self.testbed(nodes: 3).run { testbed in
            let (group, leader) = (try testbed.dataGroup(), try await testbed.leader())
            let cluster = try #require(testbed.cluster.node(on: leader)).cluster
            let orphan = ChunkKey(
                slot: testbed.client.bucket.slot, name: ChunkName(high: 1, low: 1))
            let mark = MarkChunksForDeletion(holder: cluster.node, chunks: [orphan])
            // Before it asks a witness, the leader looks up the chunk's row in this lane.
            leader.durations.lanes[.metadata] = .seconds(3)
            let began = testbed.simulator.now
            let hasFailed = await testbed.cluster.run(on: leader) { () -> Bool in
                let deadline = leader.environment.now + .seconds(1)
                return (try? await cluster.propose(mark, in: group, deadline: deadline)) == nil
            }
            expectEqual(hasFailed, true)
            #expect(testbed.simulator.now - began < .seconds(2))
        }
    }

    @Test(arguments: [1, 3], [CatalogFamilies.heads, CatalogFamilies.manifests])
    func `slots move whole or not at all`(nodes: Int, family: Family) throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.sweep.recountPeriod) = (nodes, .seconds(3_600))
        try Testbed(settings).run { testbed in
            let (objects, source) = (try await Self.fill(testbed), try testbed.dataGroup())
            try await testbed.skipHalf(of: family, on: try await testbed.leader())
            let table = try #require(await testbed.cluster.groupTable())
            let target = try #require(table.groups.map(\.id).last { $0 != source && $0 != .system })
            let slot = testbed.client.bucket.slot
            _ = await testbed.cluster.moveSlots(SlotRange(first: slot, last: slot), to: target)
            await expectEqual(testbed.cluster.awaitSlotMoves(within: .seconds(20)), nodes > 1)
            await expectEqual(testbed.replicaDamage().isEmpty, nodes > 1)
            try await testbed.expect(objects)
        }
    }

    @Test func `a follower with one wrong value is set aside and rebuilt`() throws {
        try Self.testbed(nodes: 3, compares: true).run { testbed in
            let objects = try await Self.fill(testbed)
            let follower = testbed.others(than: try await testbed.leader())[0]
            try await Self.awaitComparisons(in: testbed)
            let passedCount = testbed.total { $0.meta?.dutyReports.comparison.passed.value ?? 0 }
            #expect(passedCount >= 3)
            expectEqual(
                testbed.total { $0.meta?.dutyReports.comparison.disagreements.value ?? 0 }, 0)
            var batch = WriteBatch()
            batch.put(Self.manifests, try testbed.keys(of: Self.manifests, on: follower)[0], [1])
            try await Self.change(on: follower, in: testbed, batch)
            try await Self.awaitComparisons(in: testbed)
            expectEqual(Self.rebuilt(in: testbed), [follower.name])
            expectEqual(testbed.cluster.node(on: follower)?.meta?.setAside.names.count, 1)
            await expectEqual(testbed.replicaDamage(), [])
            try await testbed.expect(objects)
        }
    }

    @Test func `a tie fails the check, and waits for the third voter`() throws {
        try Self.testbed(nodes: 3, compares: true).run { testbed in
            _ = try await Self.fill(testbed)
            let leader = try await testbed.leader()
            let followers = testbed.others(than: leader).sorted { $0.index < $1.index }
            try await testbed.skipHalf(of: Self.heads, on: followers[0])
            followers[1].crash()
            try await Self.awaitComparisons(in: testbed)
            expectEqual(testbed.total { $0.meta?.counters.fences.value ?? 0 }, 0)
            await expectEqual(testbed.replicaDamage().count, 1)
            followers[1].restart()
            testbed.cluster.start(followers[1])
            try await Self.awaitComparisons(in: testbed)
            expectEqual(Self.rebuilt(in: testbed), [followers[0].name])
            await expectEqual(testbed.replicaDamage(), [])
        }
    }

    @Test(.ci) func `two wrong replicas of five are rebuilt one after the other`() throws {
        try Self.testbed(nodes: 5, compares: true).run { testbed in
            _ = try await Self.fill(testbed)
            let (group, leader) = (try testbed.dataGroup(), try await testbed.leader())
            let wrong = [leader, testbed.others(than: leader)[0]]
            for machine in wrong { try await testbed.skipHalf(of: Self.heads, on: machine) }
            try await testbed.wait("both are rebuilt") { testbed in
                let states = wrong.compactMap { testbed.cluster.node(on: $0)?.meta?.states[group] }
                #expect(!states.isEmpty)
                return Self.rebuilt(in: testbed).count == 2
            }
            expectEqual(Set(Self.rebuilt(in: testbed)), Set(wrong.map(\.name)))
        }
    }

    @Test func `a follower that applies nothing doesn't hold up the deletion of orphans`() throws {
        try Self.testbed(nodes: 5).run { testbed in
            let follower = testbed.others(than: try await testbed.leader()).first {
                $0 !== testbed[0]
            }
            // Its loop still answers heartbeats.
            let stuck = try #require(follower)
            stuck.disk.state = .hung
            var client = testbed.client
            client.requestTimeout = .seconds(3)
            _ = await client.put(try key("unfinished"), through: testbed[0]) { loop in
                StallingSource(bytes(262_144, 3), pause: .seconds(60), then: [1], on: loop)
            }
            try await testbed.wait("the orphan's deletion is authorized") {
                $0.total { $0.meta?.dutyReports.sweep.authorized.value ?? 0 } > 0
            }
            stuck.disk.state = .working
        }
    }

    @Test func `a voter that was down for a comparison is compared when it returns`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.sweep.comparisonDelay) = (3, .seconds(10))
        try Testbed(settings).run { testbed in
            _ = try await Self.fill(testbed)
            let follower = testbed.others(than: try await testbed.leader())[0]
            try await testbed.skipHalf(of: Self.heads, on: follower)
            follower.crash()
            try await Self.awaitComparisons(in: testbed)
            follower.restart()
            testbed.cluster.start(follower)
            try await testbed.wait("it is rebuilt") { Self.rebuilt(in: $0) == [follower.name] }
        }
    }

    /// Makes the first manifest of a machine's state unreadable.
    private static func corrupt(_ machine: SimulatedNode, in testbed: Testbed) async throws {
        try await testbed.simulator.loop.sleep(for: .milliseconds(200))
        let store = try testbed.store(on: machine)
        let key = try testbed.keys(of: Self.manifests, on: machine)[0]
        try await machine.environment.blocking(.metadata) {
            var batch = WriteBatch()
            batch.put(Self.manifests, key, try store.get(Self.manifests, key) ?? [])
            machine.disk.conditions[.misdirectedWrite] = 1
            try store.write(batch, .unlogged)
            machine.disk.conditions[.misdirectedWrite] = 0
        }
    }

    @Test func `a follower's corrupt block is found although nothing reads it`() throws {
        try Self.testbed(nodes: 3, compares: true).run { testbed in
            _ = try await Self.fill(testbed)
            let follower = testbed.others(than: try await testbed.leader())[0]
            try await Self.corrupt(follower, in: testbed)
            try await testbed.wait("it is rebuilt") { Self.rebuilt(in: $0) == [follower.name] }
        }
    }

    @Test(arguments: [1, 3])
    func `the last state is kept and reported, even if it is corrupt`(nodes: Int) throws {
        try Self.testbed(nodes: nodes, compares: true).run { testbed in
            var objects = try await Self.fill(testbed)
            for machine in testbed.cluster.machines { try await Self.corrupt(machine, in: testbed) }
            try await Self.awaitComparisons(in: testbed)
            let damage = await testbed.replicaDamage()
            expectEqual(Set(damage), ["its state has a corrupt block"])
            expectEqual(Self.rebuilt(in: testbed), [])
            objects[try key("file-1")] = nil
            try await testbed.expect(objects)
        }
    }

    @Test func `a snapshot with a corrupt block is not offered`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.sweep.recountPeriod) = (3, .seconds(3_600))
        try Testbed(settings).run { testbed in
            let (objects, leader) = (try await Self.fill(testbed), try await testbed.leader())
            let (group, follower) = (try testbed.dataGroup(), testbed.others(than: leader)[0])
            try await Self.corrupt(leader, in: testbed)
            let meta = try #require(testbed.cluster.node(on: follower)?.meta)
            _ = await testbed.cluster.run(on: follower) {
                await meta.refetchState(of: group, because: "a test")
            }
            try await testbed.wait("both are rebuilt") { Self.rebuilt(in: $0).count == 2 }
            expectEqual(testbed.cluster.node(on: leader)?.meta?.counters.snapshots.offered.value, 0)
            try await testbed.expect(objects)
        }
    }
}
