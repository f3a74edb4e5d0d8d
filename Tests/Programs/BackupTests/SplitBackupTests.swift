import Backup
import Catalog
import ClusterClient
import Cryptography
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

struct SplitBackupTests {
    private final class Saved: Sendable {
        let world = Mutex<BackupWorld?>(nil)
    }

    @Test(.full)
    func `without its founders, a cluster splits under faults, a rotation and a backup`()
        throws
    {
        let saved = Saved()
        try Testbed(Testbed.splitting(nodes: 3)).run(within: .seconds(900)) { testbed in
            try await Self.replaceFounders(of: testbed)
            let world = BackupWorld(
                testbed: testbed, storage: MemoryStorage(on: testbed.simulator.loop),
                id: try testbed.node(0).identity.configuration.cluster,
                keys: try #require(try testbed.node(0).meta).masterKeys.ring)
            var rotated = world
            try await world.put("deleted", 50_000)
            try await world.stalling(at: "packs") {
                try await world.create()
            } meanwhile: {
                // Only the hold keeps this chunk for the backup, in the new group too.
                try await world.delete("deleted")
                try await testbed.overfill()
                try await testbed.awaitTable("a group is founded") { $0.newGroup != nil }
                rotated.keys = try await testbed.addMasterKey()
                try await testbed.awaitTable("slots move") { $0.groups.count == 3 }
                let leader = try #require(await testbed.cluster.leader(of: GroupID(1)))
                leader.crash()
                testbed.cluster.restart(leader)
                try await testbed.awaitSplit()
                try await testbed.awaitRetirement(before: rotated.keys)
                try await world.sleep(70)
            }
            try await world.expectChunks([1])
            try await world.put("later", 60_000)
            #expect(try await rotated.create().backup.groups.count == 3)
            // The newest key alone must open both backups.
            rotated.keys = MasterKeyRing(rotated.keys.newest)
            saved.world.withLock { [rotated] in $0 = rotated }
        }
        let world = try #require(saved.world.withLock { $0 })
        try Self.restore(0, of: world, expecting: [key("deleted"): bytes(50_000)])
        try Self.restore(
            1, of: world,
            expecting: [key("later"): bytes(60_000), key("filler/3"): bytes(4_000, 3)])
    }

    @Test(.full) func `a restore refuses full metadata disks, and its groups spread while it runs`()
        throws
    {
        let saved = Saved()
        try BackupWorld.run { world in
            try await world.testbed.fill(world.testbed.client.bucket.text, count: 400)
            try await world.create()
            saved.world.withLock { $0 = world }
        }
        let old = try #require(saved.world.withLock { $0 })
        var settings = Testbed.splitting()
        settings.dataGroups = 4
        settings.slotMoves.minSets = 2
        try Testbed(seed: 2, settings).run(within: .seconds(900), createsBucket: false) { testbed in
            let storage = MemoryStorage(on: testbed.simulator.loop)
            storage.files = old.storage.files
            let world = BackupWorld(testbed: testbed, storage: storage, id: old.id, keys: old.keys)
            func restore(afterBatch: @escaping @Sendable () -> Void = {}) async throws {
                try await world.operate {
                    _ = try await RestoreRun(
                        world.repository().reader(), into: testbed.cluster.makeOperator().cluster,
                        build: "test", environment: world.environment
                    ).run { _ in afterBatch() }
                }
            }
            testbed[4].disk.capacityBytes = testbed[4].disk.usedBytes + 200_000
            try await world.sleep(3)
            let error = await #expect(throws: BackupError.self) { try await restore() }
            #expect(error?.description.contains("metadata disk of node 5 can't hold") == true)
            #expect(try !testbed.node(0).cluster.isRestoring)
            testbed[4].disk.capacityBytes = 1 << 30
            try await world.sleep(3)

            await #expect(throws: BackupError.self) {
                try await restore { for index in 0..<3 { testbed[index].crash() } }
            }
            for index in 0..<3 { testbed.cluster.restart(testbed[index]) }
            try await world.sleep(10)
            let admin = testbed.cluster.makeOperator()
            for zone in "pqrstu" { try await testbed.cluster.addNode(zone: "\(zone)", by: admin) }
            let slot = testbed.client.bucket.slot
            try await testbed.awaitTable("the group with rows moves") { table in
                table.groups.contains {
                    $0.id == table.group(owning: slot) && $0.voters != table.groups[0].voters
                }
            }
            try await restore()
            try await testbed.expect([
                key("filler/0"): bytes(4_000, 0), key("filler/99"): bytes(4_000, 99),
            ])
        }
    }

    @Test func `a restore waits until the groups of a new cluster have their slots`() throws {
        let saved = Saved()
        try BackupWorld.run { world in
            try await world.put("file", 50_000)
            try await world.create()
            saved.world.withLock { $0 = world }
        }
        let old = try #require(saved.world.withLock { $0 })
        for seed: UInt64 in 2...5 {
            try Self.restore(
                0, of: old, seed: seed, dataGroups: 8, expecting: [key("file"): bytes(50_000)])
        }
    }

    private static func replaceFounders(of testbed: Testbed) async throws {
        let (cluster, admin) = (testbed.cluster, testbed.cluster.makeOperator())
        for (founder, zone) in zip(cluster.machines, ["a", "b", "c"]) {
            try await cluster.addNode(zone: zone, by: admin)
            try await cluster.drain(founder, by: admin)
            try await cluster.remove(cluster.nodeID(of: founder), isLost: false, by: admin)
            cluster.lose(founder)
        }
    }

    private static func restore(
        _ number: Int, of old: BackupWorld, seed: UInt64 = 2, dataGroups: Int? = nil,
        expecting objects: [ObjectKey: [UInt8]]
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 1
        settings.dataGroups = dataGroups ?? settings.dataGroups
        try Testbed(seed: seed, settings).run(createsBucket: false) { testbed in
            let world = BackupWorld(
                testbed: testbed, storage: old.storage, id: old.id, keys: old.keys)
            try await world.operate {
                let repository = try await world.repository()
                let reader = try await repository.reader(of: repository.backupNames()[number])
                _ = try await RestoreRun(
                    reader, into: testbed.cluster.makeOperator().cluster, build: "test",
                    environment: world.environment
                ).run { _ in }
            }
            try await testbed.expect(objects)
        }
    }
}
