import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import TestSupport
import Testing

/// Tests automatic repair and rebalancing (P5), during which all acknowledged objects stay
/// readable.
struct RepairScenarioTests {
    @Test(.ci) func `a lost store's chunks are re-replicated, so that two more may fail`() throws {
        try Testbed(seed: 71).run(within: .seconds(900)) { testbed in
            let (cluster, admin) = (testbed.cluster, testbed.cluster.makeOperator())
            let objects = try await testbed.putLarge(12)
            let spare = try await cluster.addNode(zone: "c", by: admin)
            let lost = testbed[1]
            let number = cluster.nodeID(of: lost)
            cluster.lose(lost)
            try await cluster.remove(number, isLost: true, by: admin)
            try await testbed.awaitRepair { layout in
                !layout.homeSets.joined().contains(number)
            }
            #expect(testbed.sum(of: "holdfast_repair_copies_created_total") > 0)
            try await cluster.awaitVotes(of: spare, by: admin)

            // Both may share chunks with the lost store.
            testbed[1].crash()
            testbed[2].crash()
            try await testbed.expect(objects)
        }
    }

    @Test(.ci) func `chunks are rebalanced onto a new store`() throws {
        try Testbed(seed: 72).run(within: .seconds(900)) { testbed in
            let cluster = testbed.cluster
            let objects = try await testbed.putLarge(20)
            let new = try await cluster.addNode(.store, zone: "c", by: cluster.makeOperator())
            let number = cluster.nodeID(of: new)
            try await testbed.awaitRepair { layout in
                layout.homeSets.joined().contains(number)
            }
            let store = try #require(cluster.node(on: new)?.store)
            #expect(await cluster.run(on: new) { await store.status().chunks } ?? 0 > 0)
            try await testbed.expectOnlyLiveChunks(of: objects.keys.sorted())
            try await testbed.expect(objects)
        }
    }

    @Test(.ci) func `stand-in copies move to their home when it returns`() throws {
        try Testbed(seed: 73).run(within: .seconds(600)) { testbed in
            let away = testbed[3]
            away.crash()
            let objects = try await testbed.putLarge(12)
            #expect(testbed.sum(of: "holdfast_access_handoff_writes_total") > 0)
            testbed.cluster.restart(away)
            try await testbed.wait("it is back") { $0.cluster.running.count == 5 }
            try await testbed.awaitRepair()
            try await testbed.expectOnlyLiveChunks(of: objects.keys.sorted())
            try await testbed.expect(objects)
        }
    }

    @Test(.full) func `a store that stays down leaves the layout, and rejoins when it returns`()
        throws
    {
        try Testbed(seed: 74).run(within: .seconds(3_600)) { testbed in
            let objects = try await testbed.putLarge(6)
            let away = testbed[4]
            let number = testbed.cluster.nodeID(of: away)
            let former = try #require(try testbed.node(0).cluster.layout)
            away.crash()
            // The store stays in the layout for longer than a reboot takes.
            try await testbed.simulator.loop.sleep(for: .seconds(570))
            try expectEqual(testbed.node(0).cluster.layout?.version, LayoutVersion(1))
            try await testbed.simulator.loop.sleep(for: .seconds(60))
            try await testbed.awaitRepair { $0.descriptor(of: number)?.state == .silent }
            try await testbed.expect(objects)
            testbed.cluster.restart(away)
            try await testbed.awaitRepair { layout in
                layout.homeSets == former.homeSets && layout.assignment == former.assignment
            }
            let counters = try #require(testbed.cluster.node(on: away)?.maintenance?.counters)
            expectEqual(counters.copiesMade.value, 0, "it fetches nothing that it had")
            expectEqual(counters.copiesVerified.value, 0, "and reads nothing again")
            try await testbed.expect(objects)
        }
    }

    @Test func `a corrupt copy is repaired after a read finds it`() throws {
        try Testbed(seed: 75).run { testbed in
            let large = try key("large")
            try await testbed.retry { await $0.put(large, bytes(200_000), through: testbed[0]) }
            let holder = try testbed.damageOneCopy()
            let found = try await testbed.retry { await $0.get(large, through: holder) }
            expectEqual(found.body, bytes(200_000))
            // The counter only includes copies that were read back.
            try await testbed.wait("the copy is repaired") { testbed in
                testbed.total { $0.maintenance?.counters.copiesMade.value ?? 0 } == 1
            }
            try await testbed.awaitRepair()
        }
    }
}

extension RepairScenarioTests {
    @Test(.ci) func `with three stores, copies stay pending until a lost one is replaced`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        try Testbed(seed: 77, settings).run(within: .seconds(900)) { testbed in
            let (cluster, admin) = (testbed.cluster, testbed.cluster.makeOperator())
            let objects = try await testbed.putLarge(5)
            let lost = testbed[2]
            cluster.lose(lost)
            try await cluster.remove(NodeID(3), isLost: true, by: admin)
            try await testbed.wait("copies are pending") { testbed in
                testbed.pendingCopies > 0
            }
            let late = try key("late")
            try await testbed.retry { await $0.put(late, bytes(300_000), through: testbed[0]) }
            try await cluster.addNode(zone: "c", by: admin)
            try await testbed.awaitRepair { $0.homeSets.joined().contains(NodeID(4)) }
            expectEqual(testbed.pendingCopies, 0)
            testbed[0].crash()
            cluster.restart(testbed[0])
            try await testbed.expect(objects.merging([late: bytes(300_000)]) { $1 })
        }
    }
}

/// Tests that one blocked repair doesn't delay others.
extension RepairScenarioTests {
    @Test(.full) func `chunks without any copy do not block the repair of others`() throws {
        var settings = SimulatedClusterSettings()
        settings.zones = ["a", "b", "c", "d", "e"]
        // A round has time for only one page, and the lost chunks fill one.
        settings.maintenance.copiesPerPage = 2
        settings.maintenance.copyBytesPerSecond = 64 << 10
        settings.maintenance.repairRoundDuration = .seconds(1)
        try Testbed(seed: 81, settings).run(within: .seconds(900)) { testbed in
            let objects = try await testbed.putLarge(60)
            let held = try await testbed.inventories()
            // The survivors are the two stores that have the fewest chunks between them.
            let pairs = held.indices.flatMap { one in (0..<one).map { [one, $0] } }
            let chunks = { (pair: [Int]) in held[pair[0]].union(held[pair[1]]) }
            let survivors = pairs.min { chunks($0).count < chunks($1).count } ?? []
            let left = chunks(survivors)
            let victim = held.indices.filter { !survivors.contains($0) }.map { testbed[$0] }
            for machine in victim { machine.crash() }
            for machine in victim {
                for path in machine.disk.filePaths where path.hasSuffix(".segment") {
                    machine.disk.loseFile(path)
                }
                testbed.cluster.restart(machine)
            }
            var whole: [ObjectKey: [UInt8]] = [:]
            for (key, body) in objects
            where try await testbed.liveChunks(of: [key]).isSubset(of: left) { whole[key] = body }
            #expect(whole.count > 0 && whole.count < objects.count - 2)
            try await testbed.wait("the lost copies are detected") {
                $0.cluster.running.count == 5 && $0.pendingCopies > 0
            }
            let end = testbed.simulator.now + .seconds(300)
            // A new leader reports no pending copies at first, so look at the disks.
            while true {
                let now = try await testbed.inventories()
                let missing = left.count { name in now.count { $0.contains(name) } < 3 }
                if missing == 0 { break }
                guard testbed.simulator.now < end else {
                    throw Testbed.Timeout(reason: "\(missing) chunks still lack a copy")
                }
                try await testbed.simulator.loop.sleep(for: .seconds(1))
            }
            for index in survivors { testbed[index].crash() }
            try await testbed.expect(whole)
        }
    }

    @Test(.full) func `a full store fetches no copies until it has free space`() throws {
        try Testbed(seed: 82).run(within: .seconds(600)) { testbed in
            let full = testbed[3]
            full.disk.capacityBytes = full.disk.usedBytes + 900 << 10
            // The store measures its free space every two seconds.
            try await testbed.simulator.loop.sleep(for: .seconds(3))
            let objects = try await testbed.putLarge(10)
            let hasPendingCopies = { () -> Bool in testbed.pendingCopies > 0 }
            try await testbed.wait("copies are pending") { _ in hasPendingCopies() }
            let maintenance = try #require(testbed.cluster.node(on: full)?.maintenance)
            let errors = maintenance.counters.errors.value
            try await testbed.simulator.loop.sleep(for: .seconds(60))
            #expect(hasPendingCopies() && maintenance.counters.errors.value == errors)
            full.disk.capacityBytes = 64 << 30
            try await testbed.awaitRepair()
            try await testbed.expect(objects)
        }
    }

    @Test(.ci) func `a surplus copy stays while a holder is unreachable`() throws {
        try Testbed(seed: 83).run(within: .seconds(600)) { testbed in
            _ = try await testbed.putLarge(1)
            let held = try await testbed.inventories()
            let chunk = try #require(held.first { !$0.isEmpty }?.min())
            let holders = held.indices.filter { held[$0].contains(chunk) }
            let other = try #require(held.indices.first { !held[$0].contains(chunk) })
            try await testbed.copy(chunk, from: testbed[holders[0]], to: testbed[other])
            // Unlike a kill, isolation doesn't reset connections, so no node is notified.
            testbed.simulator.network.isolate(testbed[holders[1]])
            try await testbed.simulator.loop.sleep(for: .seconds(90))
            #expect(try await testbed.inventories()[other].contains(chunk))
            testbed.simulator.network.heal()
            try await testbed.awaitRepair()
            #expect(try await !testbed.inventories()[other].contains(chunk))
        }
    }
}

extension RareEvent {
    static let lostChunks = RareEvent(
        "chunks that a disk lost silently are detected and repaired",
        "holdfast_store_lost_chunks_total", on: { try Testbed(seed: 78) }
    ) { testbed in
        let objects = try await testbed.putLarge(8)
        // A copy that is still pending isn't counted as lost.
        try await testbed.simulator.loop.sleep(for: .seconds(5))
        let victim = testbed[2]
        let store = try #require(testbed.cluster.node(on: victim)?.store)
        let chunks = await testbed.cluster.run(on: victim) { await store.status().chunks }
        victim.crash()
        for path in victim.disk.filePaths where path.hasSuffix(".segment") {
            victim.disk.loseFile(path)
        }
        testbed.cluster.restart(victim)
        try await testbed.wait("all lost chunks are detected") { testbed in
            testbed.sum(of: "holdfast_store_lost_chunks_total") == chunks
        }
        try await testbed.awaitRepair()

        // For some objects, the repaired copies are now the only ones.
        testbed[0].crash()
        testbed[4].crash()
        try await testbed.expect(objects)
    }
}

extension Testbed {
    /// The number of pending copies, according to the groups' leaders.
    fileprivate var pendingCopies: UInt64 {
        self.total { node in
            (node.meta?.dutyReports.repairProgress ?? []).reduce(0) {
                $0 + $1.result.ledger.count.copiesPending
            }
        }
    }

    /// Gives a store a copy that the metadata doesn't record.
    func copy(
        _ name: ChunkName, from source: SimulatedNode, to target: SimulatedNode
    ) async throws {
        let sourceStore = try #require(self.cluster.node(on: source)?.store)
        let targetStore = try #require(self.cluster.node(on: target)?.store)
        let found = await self.cluster.run(on: source) {
            let rows = try? await sourceStore.inventory(after: nil, limit: 100)
            return (rows?.first { $0.name == name }?.slot, await sourceStore.copy(of: name))
        }
        guard case (let slot?, (.found(let frames, _), let body))? = found else {
            throw Timeout(reason: "\(name) cannot be read")
        }
        let put = PutChunkRequest(name: name, slot: slot, frames: frames)
        await expectEqual(
            self.cluster.run(on: target) { await targetStore.put(put, [body]) }, .stored)
    }

    /// Corrupts the second frame of the only chunk on one of its holders, and returns that holder.
    fileprivate func damageOneCopy() throws -> SimulatedNode {
        let holder = try #require(
            self.cluster.machines.first { $0 !== self[0] && StoredSegment.path(on: $0) != nil })
        let path = try #require(StoredSegment.path(on: holder))
        #expect(holder.disk.flipBits(0x10, in: path, at: 100_000))
        return holder
    }

    /// Stores objects of two chunks each.
    func putLarge(_ count: Int) async throws -> [ObjectKey: [UInt8]] {
        var objects: [ObjectKey: [UInt8]] = [:]
        for number in 0..<count {
            let (name, body) = (try key("large-\(number)"), bytes(300_000, UInt64(number)))
            try await self.retry { client in
                let running = self.cluster.running
                let edge = running.isEmpty ? self[0] : running[number % running.count]
                return await client.put(name, body, through: edge)
            }
            objects[name] = body
        }
        return objects
    }

    /// Waits for a layout that satisfies `isWanted`, and until every chunk is on its homes.
    func awaitRepair(
        by isWanted: @escaping @Sendable (Layout) -> Bool = { _ in true }
    ) async throws {
        try await self.wait("the layout follows") { testbed in
            testbed.cluster.running.allSatisfy { machine in
                testbed.cluster.node(on: machine)?.cluster.layout.map(isWanted) ?? false
            }
        }
        let checker = StoreChecker(cluster: self.cluster)
        let findings = try await checker.settle(self.cluster.running, within: .seconds(240))
        #expect(findings.violations == [] && findings.leftover == [])
    }
}
