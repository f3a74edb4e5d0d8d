import Catalog
import ChunkStore
import ClusterClient
import Consensus
import Export
import Health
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

/// Of three voters, one misses some writes, one returns to a snapshot from before them, and the
/// third, the witness, is down while those two elect a leader.
private struct LostWrites {
    let testbed: Testbed
    let group: GroupID
    let (witness, restored, absent): (SimulatedNode, SimulatedNode, SimulatedNode)
    /// A file from before the snapshot, and a small and a large one that only the witness has.
    let acknowledged = [
        "old": bytes(20_000, 1), "small": bytes(100, 2), "large": bytes(300_000, 3),
    ]

    /// Long enough to find an orphaned chunk, and to delete it. It stands for a day.
    static let collectionTime = Duration.seconds(20)

    static func run(
        nodes: Int = 3, repeatsTerm: Bool = false,
        _ scenario: @escaping @Sendable (LostWrites) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.hasSpareVoters) = (nodes, true)
        settings.zones = ["a", "b", "c", "d"]
        settings.maintenance.orphanGrace = .seconds(8)
        settings.log.entriesKeptForSlow = 16
        settings.log.flushBytes = 4 << 10
        try Testbed(settings).run { testbed in
            try await scenario(LostWrites(testbed, repeatsTerm: repeatsTerm))
        }
    }

    /// - Parameter repeatsTerm: Whether the writes belong to a term that both others forget or
    ///   miss, so that their next leader has the same one.
    private init(_ testbed: Testbed, repeatsTerm: Bool) async throws {
        self.testbed = testbed
        let group = try #require(
            try testbed.node(0).cluster.group(owning: testbed.client.bucket.slot))
        self.group = group
        let leader = try await testbed.leader()
        let followers = testbed.others(than: leader).filter {
            testbed.cluster.node(on: $0)?.meta?.states[group] != nil
        }
        self.restored = followers[0]
        self.witness = repeatsTerm ? followers[1] : leader
        self.absent = repeatsTerm ? leader : followers[1]

        try await self.put("old", self.acknowledged["old"] ?? [])
        try await self.wait(.seconds(1))
        let snapshot = self.restored.snapshotDisk()
        self.absent.crash()
        for name in ["small", "large"] { try await self.put(name, self.acknowledged[name] ?? []) }
        try await self.wait(.milliseconds(700))
        self.witness.powerCut()
        self.restored.restoreDisk(snapshot)
        for machine in [self.restored, self.absent] { testbed.cluster.restart(machine) }
        let name = try key("old")
        try await testbed.retry { [restored] in await $0.get(name, through: restored) }
    }

    func wait(_ span: Duration) async throws {
        try await self.testbed.simulator.loop.sleep(for: span)
    }

    func put(_ name: String, _ body: [UInt8]) async throws {
        let key = try key(name)
        try await self.testbed.retry { await $0.put(key, body, through: self.restored) }
    }

    func delete(_ name: String) async throws {
        let key = try key(name)
        try await self.testbed.retry { await $0.delete(key, through: self.restored) }
    }

    func write(_ count: Int) async throws {
        for number in 0..<count { try await self.put("later \(number)", bytes(1_000)) }
    }

    func problems() async throws -> [HealthProblem] {
        let client = try #require(self.testbed.cluster.node(on: self.restored)?.cluster)
        let status = await self.testbed.cluster.run(on: self.restored) {
            await HealthMonitor(client).check()
        }
        return try #require(status).problems
    }

    /// The names that the failing check gives for the witness's copies of the bucket's group.
    func reportedCopies() async throws -> [String] {
        try await self.problems().filter { $0.check.rawValue == "replica_set_aside" }
            .flatMap(\.details).compactMap { $0.split(separator: " ").last.map(String.init) }
            .filter { $0.hasPrefix("\(self.group)-") }
    }

    func status(of machine: SimulatedNode) async throws -> RaftStatus {
        let meta = try #require(self.testbed.cluster.node(on: machine)?.meta)
        let all = await self.testbed.cluster.run(on: machine) { await meta.groupStatuses() }
        return try #require(all?.first { $0.group == self.group }).status
    }

    func chunkCount(on machine: SimulatedNode) async throws -> Int {
        let store = try #require(self.testbed.cluster.node(on: machine)?.store)
        let rows = await self.testbed.cluster.run(on: machine) {
            try? await store.inventory(after: nil, limit: 100)
        }
        return try #require(rows.flatMap { $0 }).count
    }

    /// The checker: each acknowledged write is served, or a check names a copy whose export has
    /// it. Stops the cluster.
    func expectNoSilentLoss(of names: [String] = ["old", "small", "large"]) async throws {
        var missing: [String] = []
        for name in names {
            let reply = await self.testbed.client.get(try key(name), through: self.restored)
            if case .success(let found) = reply, found.body == self.acknowledged[name] { continue }
            missing.append(name)
        }
        #expect(missing.contains("large"), "the scenario must lose a write")
        let (copies, problems) = (try await self.reportedCopies(), try await self.problems())
        // With more than three nodes, no node has all chunks.
        let machines = self.testbed.cluster.machines
        let disks = machines.indices.filter { machines.count > 3 && machines[$0] !== self.witness }
        let exported = try await Exported(
            self.testbed, from: self.witness, disks: disks, setAside: copies.first)
        #expect(copies.count == 1, "\(missing) are gone, and the problems are \(problems)")
        expectEqual(exported.problems, [])
        expectEqual(
            missing.filter { exported.files["buckets/photos/" + $0] != self.acknowledged[$0] }, [])
    }
}

/// Tests that repair keeps the last copy of a write that a restored voter has forgotten (P14).
struct RestoredVoterTests {
    @Test(.ci) func `a write that only the returning voter has is reported and kept`() throws {
        try LostWrites.run { run in
            try await run.write(8)
            run.testbed.cluster.restart(run.witness)
            try await run.wait(LostWrites.collectionTime)
            try await run.expectNoSilentLoss()
        }
    }

    /// Without writes, the leader's log is shorter. After 60, the witness would get a snapshot.
    @Test(.full, arguments: [0, 8, 60], [false, true])
    func `it is kept however far the others have got`(writes: Int, repeatsTerm: Bool) throws {
        try LostWrites.run(repeatsTerm: repeatsTerm) { run in
            try await run.write(writes)
            run.testbed.cluster.restart(run.witness)
            try await run.wait(LostWrites.collectionTime)
            try await run.expectNoSilentLoss()
        }
    }

    @Test(.full) func `it is kept if the voter has left the group meanwhile`() throws {
        try LostWrites.run(nodes: 4) { run in
            let cluster = run.testbed.cluster
            let (admin, node) = (cluster.makeOperator(), cluster.nodeID(of: run.witness))
            _ = await cluster.run(on: cluster.clientMachine) {
                try? await admin.beginDrain(of: node, force: true)
            }
            try await run.wait(LostWrites.collectionTime)
            #expect(try await !run.status(of: run.restored).members.members.contains(node))
            // The spare has the write's two chunks, which must not pass for orphans yet.
            let voters = [run.witness, run.restored, run.absent].map(\.index)
            let spare = try #require(cluster.machines.first { !voters.contains($0.index) })
            #expect(try await run.chunkCount(on: spare) >= 2)
            try await run.write(20)
            cluster.restart(run.witness)
            // A former voter deletes its replica after a minute.
            try await run.wait(.seconds(70))
            try await run.expectNoSilentLoss(of: ["small", "large"])
        }
    }

    @Test(.full) func `without space it waits, and counts as down`() throws {
        try LostWrites.run { run in
            try await run.write(8)
            let disk = run.witness.disk
            let capacity = disk.capacityBytes
            disk.capacityBytes = capacity - disk.freeBytes + (200 << 10)
            run.testbed.cluster.restart(run.witness)
            try await run.wait(LostWrites.collectionTime)
            try await expectEqual(run.reportedCopies(), [])
            let details = try await run.problems().flatMap(\.details)
            #expect(details.contains { $0.hasSuffix("the majority of group \(run.group)") })
            let before = try await run.status(of: run.witness)

            disk.capacityBytes = capacity
            try await run.wait(.seconds(8))

            let after = try await run.status(of: run.witness)
            #expect(after.term >= before.term && after.last.position >= before.last.position)
            try await run.expectNoSilentLoss()
        }
    }

    @Test(.full) func `its chunks are kept until it is dismissed, and no others`() throws {
        try LostWrites.run { run in
            let cluster = run.testbed.cluster
            try await run.write(8)
            cluster.restart(run.witness)
            try await run.wait(.seconds(8))
            let name = try #require(try await run.reportedCopies().first)
            // A store must remember the copy, although it restarts while the witness is down.
            run.witness.powerCut()
            run.restored.powerCut()
            cluster.restart(run.restored)
            try await run.delete("old")
            try await run.wait(.seconds(12))
            try await expectEqual(run.chunkCount(on: run.restored), 1)

            cluster.restart(run.witness)
            try await run.put("brief", bytes(20_000, 4))
            try await run.delete("brief")
            try await run.wait(LostWrites.collectionTime)
            try await expectEqual(run.reportedCopies(), [name])
            try await expectEqual(run.chunkCount(on: run.witness), 3)

            let (admin, node) = (cluster.makeOperator(), cluster.nodeID(of: run.witness))
            let answers = await cluster.run(on: cluster.clientMachine) { () -> [Bool?] in
                let wrong = try? await admin.dismiss(replica: "../state", on: node)
                return [wrong, try? await admin.dismiss(replica: name, on: node)]
            }
            expectEqual(answers, [false, true])
            try await run.wait(.seconds(6))
            try await expectEqual(run.reportedCopies(), [])
            for machine in cluster.machines {
                try await expectEqual(run.chunkCount(on: machine), 0)
            }
        }
    }
}
