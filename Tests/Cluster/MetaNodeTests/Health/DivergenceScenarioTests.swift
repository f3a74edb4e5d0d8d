import Catalog
import ClusterClient
import Consensus
import Health
import IORuntime
import MetaNode
import OrderedStorage
import Primitives
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing

/// Replicas whose state has diverged from their log.
struct DivergenceScenarioTests {
    private static let group = GroupID(1)

    private static func name(_ number: Int) throws -> BucketName {
        let names = (0...).lazy.compactMap { BucketName("bucket-\($0)") }
            .filter { $0.slot.rawValue < 8192 }
        return try #require(names.dropFirst(number).first { _ in true })
    }

    private static func create(
        _ number: Int, in world: MetaWorld, through machine: SimulatedNode
    ) async throws -> CommandResult? {
        let create = CreateBucket(
            name: try Self.name(number), owner: try #require(OwnerID("root")), wrappedKey: [1])
        return try await world.ask(machine) { process -> CommandResult? in
            do throws(ClusterError) {
                return try await process.client.submit(
                    AnyCommand(create), deadline: process.environment.now + .seconds(15))
            } catch {
                Issue.record(error)
                return nil
            }
        } ?? nil
    }

    private static func leads(_ machine: SimulatedNode, in world: MetaWorld) async throws -> Bool {
        let statuses = try await world.ask(machine) { await $0.meta.groupStatuses() } ?? []
        return statuses.contains { $0.group == Self.group && $0.status.role == .leader }
    }

    /// Deletes a row from one replica and changes its digest, as if it had applied other writes.
    private static func tamper(_ machine: SimulatedNode, in world: MetaWorld) async throws {
        let name = Array(try Self.name(1).text.utf8)
        // A follower applies entries in batches.
        try await world.simulator.loop.sleep(for: .milliseconds(50))
        let removed = try await world.ask(machine) { process -> Int? in
            guard let state = process.meta.states[Self.group] else { return nil }
            return await process.environment.blocking(.metadata) {
                do {
                    var batch = WriteBatch()
                    let cursor = state.store.scan(CatalogFamilies.rows, .all)
                    while let pair = try cursor.next() {
                        guard pair.key.containsRun(name) else { continue }
                        batch.delete(CatalogFamilies.rows, pair.key)
                    }
                    let count = batch.changes.count
                    var position = try state.store.get(CatalogFamilies.rows, RowSchema.appliedKey)
                    if let last = position?.popLast() { position?.append(last ^ 1) }
                    batch.put(CatalogFamilies.rows, RowSchema.appliedKey, position ?? [])
                    try state.store.write(batch, .unlogged)
                    return count
                } catch { return nil }
            }
        }
        #expect(try #require(removed ?? nil) > 0)
    }

    @Test(.ci, arguments: [true, false])
    func `a diverged replica is detected within a heartbeat and stops answering`(
        leads: Bool
    ) throws {
        let world = try MetaWorld(seed: 31, nodes: 5)
        try world.run {
            try await expectEqual(
                Self.create(1, in: world, through: world.machines[0]),
                CommandResult(CreateBucket.Outcome.bucketCreated))
            var leader: SimulatedNode?
            for machine in world.machines where try await Self.leads(machine, in: world) {
                leader = machine
            }
            let leading = try #require(leader)
            let wrong = try leads ? leading : #require(world.machines.first { $0 !== leading })
            try await Self.tamper(wrong, in: world)
            // The next entry continues from the wrong digest.
            _ = try await Self.create(3, in: world, through: world.machines[0])
            let meta = try #require(world.process(wrong)?.meta)
            try await world.wait("it is fenced", for: .milliseconds(400)) {
                meta.counters.fences.value == 1
            }
            for machine in world.machines where machine !== wrong {
                let other = try #require(world.process(machine)?.meta)
                try await world.wait("it is seen", for: .milliseconds(400)) {
                    other.counters.divergences.value == 1
                }
                expectEqual(other.counters.fences.value, 0)
            }
            try await world.wait("it has heard from all peers", for: .milliseconds(400)) {
                meta.counters.divergences.value == 4
            }
            // It no longer leads, and clients move on to another node.
            try await world.waitAsync("another leads") {
                try await !Self.leads(wrong, in: world)
            }
            try await expectEqual(
                Self.create(2, in: world, through: wrong),
                CommandResult(CreateBucket.Outcome.bucketCreated))
            let name = try Self.name(1)
            let answer = try await world.ask(wrong) { process -> CatalogAnswer? in
                do throws(ClusterError) {
                    return try await process.client.query(
                        AnyQuery(BucketQuery(name)), freshness: .local,
                        deadline: process.environment.now + .seconds(15))
                } catch { return nil }
            }
            guard (answer ?? nil)?.found(by: BucketQuery.self) != nil else {
                Issue.record("the wrong replica answered, or none did: \(answer as Any)")
                return
            }
            // After a snapshot it is a normal replica again.
            try await world.waitAsync("it agrees with all peers") {
                let allMetadata =
                    try await world.ask(wrong) { await $0.meta.replicaReports() } ?? []
                let own = try #require(allMetadata.first { $0.group == Self.group.rawValue })
                return !own.isFenced && own.differsFrom == []
            }
            expectEqual(world.process(wrong)?.meta.counters.snapshots.installed.value, 1)
            expectEqual(meta.setAside.names.map(SetAsideReplicas.group), [Self.group])
        }
    }

    @Test func `idle replicas are compared too, also after a restart`() throws {
        let world = try MetaWorld(seed: 32, nodes: 3)
        try world.run {
            for number in 1...3 {
                _ = try await Self.create(number, in: world, through: world.machines[0])
            }
            world.machines[1].crash()
            world.restart(world.machines[1])
            try await world.allJoin()
            try await world.simulator.loop.sleep(for: .seconds(2))
            for machine in world.machines {
                let allMetadata = try await world.ask(machine) {
                    await $0.meta.replicaReports()
                }
                for metadata in allMetadata ?? [] {
                    #expect(!metadata.isFenced)
                    expectEqual(metadata.differsFrom, [])
                }
                expectEqual(world.process(machine)?.meta.counters.divergences.value, 0)
            }
        }
    }

    @Test func `a leader replaces a corrupt state that only a background task reads`() throws {
        let world = try MetaWorld(voters: 3)
        try world.run {
            _ = try await Self.create(1, in: world, through: world.machines[0])
            var leading: SimulatedNode?
            for machine in world.machines where try await Self.leads(machine, in: world) {
                leading = machine
            }
            let leader = try #require(leading)
            let meta = try #require(world.process(leader)?.meta)
            let store = try #require(meta.states[Self.group]?.store)
            let name = Array(try Self.name(1).text.utf8)
            try await leader.environment.blocking(.metadata) {
                let cursor = store.scan(CatalogFamilies.rows, .all)
                leader.disk.conditions[.misdirectedWrite] = 1
                while let pair = try cursor.next() {
                    guard pair.key.containsRun(name) else { continue }
                    var batch = WriteBatch()
                    batch.put(CatalogFamilies.rows, pair.key, pair.value)
                    try store.write(batch, .unlogged)
                }
                leader.disk.conditions[.misdirectedWrite] = 0
            }
            // After a new entry, the leader measures the group's size again.
            _ = try await Self.create(3, in: world, through: world.machines[0])
            try await world.wait("it is fenced") { meta.counters.fences.value == 1 }
            try await world.wait("it is replaced") { meta.counters.snapshots.installed.value == 1 }
        }
    }

    /// `MetaWorld.run` requires the node to join, and its rows to match the others'.
    @Test func `a state whose configuration row is corrupt is rebuilt at startup`() throws {
        let world = try MetaWorld()
        try world.run {
            let machine = world.machines[2]
            try await expectEqual(
                Self.create(1, in: world, through: machine),
                CommandResult(CreateBucket.Outcome.bucketCreated))
            let store = try #require(world.process(machine)?.meta.states[Self.group]?.store)
            let row = try await machine.environment.blocking(.metadata) {
                var batch = WriteBatch()
                batch.put(CatalogFamilies.rows, [0x09], [0xFF])
                try store.write(batch, .unlogged)
                try store.flush()
                return try CatalogView(store).configuration()
            }
            expectEqual(row, [0xFF])
            machine.crash()
            world.restart(machine)
        }
    }

    @Test func `a start that finds one damaged state also finds corrupt blocks in the others`()
        throws
    {
        let world = try MetaWorld()
        try world.run {
            let machine = world.machines[2]
            let states = try #require(world.process(machine)?.meta.states)
            let (system, data) = (try #require(states[.system]), try #require(states[Self.group]))
            try await machine.environment.blocking(.metadata) {
                // Every start reads the configuration row, but nothing reads the other one.
                for (state, key, chance) in [(system, UInt8(0x09), 0.0), (data, 0xFE, 1.0)] {
                    var batch = WriteBatch()
                    batch.put(CatalogFamilies.rows, [key], [0xFF])
                    machine.disk.conditions[.misdirectedWrite] = chance
                    try state.store.write(batch, .unlogged)
                    machine.disk.conditions[.misdirectedWrite] = 0
                    try state.store.flush()
                }
            }
            machine.crash()
            world.restart(machine)
            try await world.allJoin()
            expectEqual(world.process(machine)?.meta.counters.damagedReplicas.value, 2)
        }
    }
}

extension [UInt8] {
    fileprivate func containsRun(_ run: [UInt8]) -> Bool {
        self.indices.contains { self[$0...].starts(with: run) }
    }
}
