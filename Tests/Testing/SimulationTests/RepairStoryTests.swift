import SimulatedAPI
import Catalog
import CatalogNames
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Placement
import Primitives
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import Testing

/// P5: copies return to their full number without a user, and stores that come and go take and give
/// their share, while everything that was acknowledged can be read.
struct RepairStoryTests {
    @Test func `what a lost store held is copied elsewhere, so that two more may be lost`() throws {
        try Stage(seed: 71).tell(within: .seconds(900)) { stage in
            let (cluster, admin) = (stage.cluster, stage.cluster.makeOperator())
            let objects = try await stage.putLarge(12)
            let spare = try await cluster.addNode(zone: "c", by: admin)
            let lost = stage[1]
            let number = cluster.nodeID(of: lost)
            cluster.lose(lost)
            try await cluster.remove(number, isLost: true, by: admin)
            try await stage.chunksComeToRest { layout in
                !layout.homeSets.joined().contains(number)
            }
            #expect(stage.sum(of: "holdfast_repair_copies_made_total") > 0)
            try await cluster.awaitVotes(of: spare, by: admin)

            // Each of them may hold what the lost one held.
            stage[1].crash()
            stage[2].crash()
            try await stage.expect(objects)
        }
    }

    @Test func `a store that joins takes its share, and others give theirs`() throws {
        try Stage(seed: 72).tell(within: .seconds(900)) { stage in
            let cluster = stage.cluster
            let objects = try await stage.putLarge(20)
            let new = try await cluster.addNode(.store, zone: "c", by: cluster.makeOperator())
            let number = cluster.nodeID(of: new)
            try await stage.chunksComeToRest { layout in
                layout.homeSets.joined().contains(number)
            }
            let store = try #require(cluster.node(on: new)?.store)
            #expect(await cluster.ask(new) { await store.status().chunks } ?? 0 > 0)
            try await stage.expectOnlyLiveChunks(of: objects.keys.sorted())
            try await stage.expect(objects)
        }
    }

    @Test func `copies that stood in for a store come home when it is back, and go`() throws {
        try Stage(seed: 73).tell(within: .seconds(600)) { stage in
            let away = stage[3]
            away.crash()
            let objects = try await stage.putLarge(12)
            #expect(stage.sum(of: "holdfast_access_handoff_writes_total") > 0)
            stage.cluster.restart(away)
            try await stage.wait("it is back") { $0.cluster.running.count == 5 }
            try await stage.chunksComeToRest()
            try await stage.expectOnlyLiveChunks(of: objects.keys.sorted())
            try await stage.expect(objects)
        }
    }

    @Test func `a store that is silent for long is done without, and taken in again`() throws {
        try Stage(seed: 74).tell(within: .seconds(3_600)) { stage in
            let objects = try await stage.putLarge(6)
            let away = stage[4]
            let number = stage.cluster.nodeID(of: away)
            away.crash()
            // A restart of its machine takes less.
            try await stage.simulator.loop.sleep(for: .seconds(570))
            #expect(try stage.node(0).cluster.layout?.version == LayoutVersion(1))
            try await stage.simulator.loop.sleep(for: .seconds(60))
            try await stage.chunksComeToRest { $0.descriptor(of: number)?.state == .silent }
            try await stage.expect(objects)
            stage.cluster.restart(away)
            try await stage.chunksComeToRest { layout in
                layout.homeSets.joined().contains(number)
            }
            try await stage.expect(objects)
        }
    }

    @Test func `a copy that was changed at rest is made anew from a good one`() throws {
        try Stage(seed: 75).tell { stage in
            let large = try key("large")
            try await stage.succeed { await $0.put(large, bytes(200_000), through: stage[0]) }
            let holder = try stage.damageOneCopy()
            let found = try await stage.succeed { await $0.get(large, through: holder) }
            #expect(found.body == bytes(200_000))
            // Which is said only of what was read back.
            try await stage.wait("it is made anew") { stage in
                stage.total { $0.janitor?.counters.copiesMade.value ?? 0 } == 1
            }
            try await stage.chunksComeToRest()
        }
    }
}

extension RepairStoryTests {
    @Test func `of three stores one that is lost is missed until another takes its place`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        try Stage(seed: 77, settings).tell(within: .seconds(900)) { stage in
            let (cluster, admin) = (stage.cluster, stage.cluster.makeOperator())
            let objects = try await stage.putLarge(5)
            let lost = stage[2]
            cluster.lose(lost)
            try await cluster.remove(NodeID(3), isLost: true, by: admin)
            try await stage.wait("copies are owed") { stage in
                stage.owedCopies > 0
            }
            let late = try key("late")
            try await stage.succeed { await $0.put(late, bytes(300_000), through: stage[0]) }
            try await cluster.addNode(zone: "c", by: admin)
            try await stage.chunksComeToRest { $0.homeSets.joined().contains(NodeID(4)) }
            #expect(stage.owedCopies == 0)
            stage[0].crash()
            cluster.restart(stage[0])
            try await stage.expect(objects.merging([late: bytes(300_000)]) { $1 })
        }
    }

    @Test func `a copy that rots unread is found by its store, and made anew`() throws {
        var settings = SimulatedClusterSettings()
        settings.janitor.scrubPeriod = .seconds(10)
        try Stage(seed: 76, settings).tell { stage in
            let large = try key("large")
            try await stage.succeed { await $0.put(large, bytes(200_000), through: stage[0]) }
            _ = try stage.damageOneCopy()
            try await stage.wait("its store finds it") { stage in
                stage.total { $0.janitor?.counters.rotten.value ?? 0 } > 0
            }
            try await stage.wait("it is made anew") { stage in
                stage.total { $0.janitor?.counters.copiesMade.value ?? 0 } == 1
            }
        }
    }
}

/// What stands in the way of a repair holds up nothing else.
extension RepairStoryTests {
    @Test func `what has no copy left does not hold up what has one`() throws {
        var settings = SimulatedClusterSettings()
        settings.zones = ["a", "b", "c", "d", "e"]
        // A round has no time for more than a page, and what is lost fills one.
        settings.janitor.copiesPerPage = 2
        settings.janitor.copyBytesPerSecond = 64 << 10
        settings.janitor.copyRound = .seconds(1)
        try Stage(seed: 81, settings).tell(within: .seconds(900)) { stage in
            let objects = try await stage.putLarge(30)
            let held = try await stage.inventories()
            let left = held[3].union(held[4])
            let forgetful = stage.cluster.machines.prefix(3)
            for machine in forgetful { machine.crash() }
            for machine in forgetful {
                for path in machine.disk.filePaths where path.hasSuffix(".segment") {
                    machine.disk.loseFile(path)
                }
                stage.cluster.restart(machine)
            }
            var whole: [ObjectKey: [UInt8]] = [:]
            for (key, body) in objects
            where try await stage.liveChunks(of: [key]).isSubset(of: left) { whole[key] = body }
            #expect(whole.count > 0 && whole.count < objects.count - 2)
            try await stage.wait("they miss what they had") { $0.owedCopies > 0 }
            let end = stage.simulator.now + .seconds(300)
            while stage.owedCopies > 0, stage.simulator.now < end {
                try await stage.simulator.loop.sleep(for: .seconds(1))
            }
            stage[3].crash()
            stage[4].crash()
            try await stage.expect(whole)
        }
    }

    @Test func `a store without room fetches nothing until it has some`() throws {
        try Stage(seed: 82).tell(within: .seconds(600)) { stage in
            let full = stage[3]
            full.disk.capacityBytes = full.disk.usedBytes + 900 << 10
            let objects = try await stage.putLarge(10)
            let owes = { () -> Bool in stage.owedCopies > 0 }
            try await stage.wait("it owes copies") { _ in owes() }
            let janitor = try #require(stage.cluster.node(on: full)?.janitor)
            let faults = janitor.counters.faults.value
            try await stage.simulator.loop.sleep(for: .seconds(60))
            #expect(owes() && janitor.counters.faults.value == faults)
            full.disk.capacityBytes = 64 << 30
            try await stage.chunksComeToRest()
            try await stage.expect(objects)
        }
    }

    @Test func `a copy too many stays while a store that is counted on does not answer`() throws {
        try Stage(seed: 83).tell(within: .seconds(600)) { stage in
            _ = try await stage.putLarge(1)
            let held = try await stage.inventories()
            let chunk = try #require(held.first { !$0.isEmpty }?.min())
            let holders = held.indices.filter { held[$0].contains(chunk) }
            let other = try #require(held.indices.first { !held[$0].contains(chunk) })
            try await stage.copy(chunk, from: stage[holders[0]], to: stage[other])
            // Without power: nobody is told that it is gone.
            stage.simulator.network.isolate(stage[holders[1]])
            try await stage.simulator.loop.sleep(for: .seconds(90))
            #expect(try await stage.inventories()[other].contains(chunk))
            stage.simulator.network.heal()
            try await stage.chunksComeToRest()
            #expect(try await !stage.inventories()[other].contains(chunk))
        }
    }
}

extension RareEvent {
    static let lostChunks = RareEvent(
        "chunks that a disk lost without a trace are missed, and made anew",
        "holdfast_janitor_lost_chunks_total", on: { try Stage(seed: 78) }
    ) { stage in
        let objects = try await stage.putLarge(8)
        let forgetful = stage[2]
        let store = try #require(stage.cluster.node(on: forgetful)?.store)
        let chunks = await stage.cluster.ask(forgetful) { await store.status().chunks }
        forgetful.crash()
        for path in forgetful.disk.filePaths where path.hasSuffix(".segment") {
            forgetful.disk.loseFile(path)
        }
        stage.cluster.restart(forgetful)
        try await stage.wait("it misses all of them") { stage in
            stage.sum(of: "holdfast_janitor_lost_chunks_total") == chunks
        }
        try await stage.chunksComeToRest()

        // Of some objects the copies that were made anew are the only ones now.
        stage[0].crash()
        stage[4].crash()
        try await stage.expect(objects)
    }
}

extension Stage {
    /// By the word of the groups' leaders.
    fileprivate var owedCopies: UInt64 {
        self.total { node in
            (node.meta?.dutyReports.repairFigures ?? []).reduce(0) {
                $0 + $1.figures.ledger.count.copiesOwed
            }
        }
    }

    /// Has a store hold a copy that no row names.
    fileprivate func copy(
        _ name: ChunkName, from source: SimulatedNode, to target: SimulatedNode
    ) async throws {
        let sourceStore = try #require(self.cluster.node(on: source)?.store)
        let targetStore = try #require(self.cluster.node(on: target)?.store)
        let found = await self.cluster.ask(source) {
            let rows = try? await sourceStore.inventory(after: nil, limit: 100)
            return (rows?.first { $0.name == name }?.slot, await sourceStore.copy(of: name))
        }
        guard case (let slot?, (.found(let frames, _), let body))? = found else {
            throw Timeout(reason: "\(name) cannot be read")
        }
        let put = PutChunkRequest(name: name, slot: slot, frames: frames)
        #expect(await self.cluster.ask(target) { await targetStore.put(put, [body]) } == .stored)
    }

    /// Changes the second frame of the only chunk there is, where one of its holders keeps it.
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
            try await self.succeed { client in
                let running = self.cluster.running
                let edge = running.isEmpty ? self[0] : running[number % running.count]
                return await client.put(name, body, through: edge)
            }
            objects[name] = body
        }
        return objects
    }

    /// Waits for such a layout, and until every chunk is where it wants it.
    fileprivate func chunksComeToRest(
        by isWanted: @escaping @Sendable (Layout) -> Bool = { _ in true }
    ) async throws {
        try await self.wait("the layout follows") { stage in
            stage.cluster.running.allSatisfy { machine in
                stage.cluster.node(on: machine)?.cluster.layout.map(isWanted) ?? false
            }
        }
        let audit = StoreAudit(cluster: self.cluster, bucket: self.client.bucket)
        let findings = try await audit.settle(self.cluster.running, within: .seconds(240))
        #expect(findings.broken == [] && findings.leftover == [])
    }
}
