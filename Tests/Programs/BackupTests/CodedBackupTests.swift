import Backup
import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Node
import OrderedStorage
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing
import Wire

/// Backups and restores of five nodes with 3+2.
@Suite(.ci) struct CodedBackupTests {
    private static let policy = CodingPolicy(
        code: .threePlusTwo, minAgeSeconds: 0, minFragmentBytes: 16 << 10)
    /// Two batches of a restore. The last object is too small for coding.
    private static let sizes = Array(repeating: 192 << 10, count: 80) + [10_000]
    /// Without the reserve, five of these hold 2.5 times the objects.
    private static let smallDisk: UInt64 = 17 << 19

    private final class Saved: Sendable {
        let backup = Mutex<(files: [String: [UInt8]], keys: MasterKeyRing)?>(nil)
    }

    /// A backup that was decoded from three nodes.
    private static let saved = Result {
        let saved = Saved()
        try BackupWorld.run(nodes: 5) { world in
            try await Self.fill(world)
            try await world.testbed.cluster.waitForConversions()
            for index in [1, 3] { world.testbed[index].crash() }
            try await world.sleep(5)
            #expect(try await world.create().backup.missingCount == 0)
            saved.backup.withLock { $0 = (world.storage.files, world.keys) }
        }
        return saved
    }

    private static func fill(_ world: BackupWorld, count: Int = Self.sizes.count) async throws {
        for index in 0..<count {
            try await world.put("\(index)", Self.sizes[index], seed: UInt64(index))
        }
        try await world.testbed.cluster.setCoding(Self.policy)
    }

    @Test(.full) func `backups are complete throughout a conversion and the way back`() throws {
        try BackupWorld.run(nodes: 5) { world in
            try await Self.fill(world, count: 4)
            var phases: Set<ChunkCoding.Phase?> = []
            for goal in [ChunkCoding.Phase.coded, nil] {
                for _ in 0..<200 {
                    // An empty repository makes it fetch every chunk again.
                    world.storage.files = [:]
                    try await world.create { $0.adoptsForeign = true }
                    try await world.expectChunks([4])
                    let rows = try await Self.savedChunks(world)
                    phases.formUnion(rows.map(\.coding?.phase))
                    if rows.allSatisfy({
                        $0.coding?.phase == goal && $0.records.allSatisfy { $0.repair == nil }
                    }) {
                        break
                    }
                    try await world.testbed.simulator.loop.sleep(for: .milliseconds(100))
                }
                if goal != nil { try await world.testbed.cluster.setCoding(nil) }
            }
            #expect(phases == [nil, .encoding, .coded, .decoding])
        }
    }

    private static func savedChunks(_ world: BackupWorld) async throws -> [ChunkRow] {
        try await world.operate {
            let reader = try await world.repository().reader()
            var rows: [ChunkRow] = []
            for group in reader.backup.groups {
                try await reader.scan(CatalogFamilies.rows, of: group) { page in
                    for row in try page.get() where BackupRows.chunks.contains(row.key) {
                        rows.append(try ChunkRow(decoding: row.value))
                    }
                }
            }
            return rows
        }
    }

    @Test func `a coded file is unreachable only without three of its nodes`() throws {
        try BackupWorld.run { world in
            let cluster = world.testbed.cluster
            let admin = cluster.makeOperator()
            for zone in ["p", "q", "r", "s"] {
                try await cluster.addNode(.store, zone: zone, by: admin)
            }
            try await world.sleep(60)
            try await Self.fill(world, count: 2)
            try await cluster.waitForConversions()
            for down in 1...3 {
                world.testbed[down].crash()
                let report = try await world.operate {
                    try await DamageReport(of: cluster.makeOperator().cluster, limit: 9)
                }
                #expect(report.files.map(\.file.isLost) == (down == 3 ? [false, false] : []))
            }
        }
    }

    @Test(.full) func `a restore fits disks that are too small for copies, and resumes`() throws {
        try Self.newCluster(diskBytes: Self.smallDisk) { world in
            let testbed = world.testbed
            var error = await #expect(throws: BackupError.self) { try await Self.restore(world) }
            #expect(error?.description.contains("run 'holdfast coding on 3+2' first") == true)
            #expect(try !testbed.node(0).cluster.isRestoring)

            try await testbed.cluster.setCoding(Self.policy)
            await #expect(throws: BackupError.self) {
                try await Self.restore(world) { testbed[4].crash() }
            }
            error = await #expect(throws: BackupError.self) { try await Self.restore(world) }
            #expect(error?.description.contains("for all chunks; start or add nodes") == true)
            testbed.cluster.restart(testbed[4])
            try await world.sleep(30)
            #expect((1..<40).contains(try await Self.restore(world)))
            for index in [1, 2] { testbed[index].crash() }
            try await Self.expectObjects(testbed)
        }
    }

    @Test func `a restore waits for the space of a store that is still starting`() throws {
        try Self.newCluster(diskBytes: Self.smallDisk) { world in
            let testbed = world.testbed
            try await testbed.cluster.setCoding(Self.policy)
            testbed[4].crash()
            try await world.sleep(5)
            testbed.simulator.loop.spawn {
                do { try await world.sleep(6) } catch { return }
                testbed.cluster.restart(testbed[4])
            }
            #expect(try await Self.restore(world) == Self.sizes.count)
        }
    }

    @Test(.long, arguments: [false, true])
    func `a restore writes copies while a home is down`(failsMidway: Bool) throws {
        try Self.newCluster(diskBytes: 1 << 30) { world in
            let testbed = world.testbed
            try await testbed.cluster.setCoding(Self.policy)
            if !failsMidway { testbed[4].crash() }
            let chunks = try await Self.restore(world) {
                if testbed[4].isRunning { testbed[4].crash() }
            }
            #expect(chunks == Self.sizes.count)
            // Decoding checks the digests of the restored fragments.
            testbed.cluster.restart(testbed[4])
            try await testbed.cluster.setCoding(nil)
            try await testbed.cluster.waitForConversions()
            try await Self.expectObjects(testbed)
        }
    }

    private static func newCluster(
        diskBytes: UInt64, _ scenario: @escaping @Sendable (BackupWorld) async throws -> Void
    ) throws {
        let backup = try #require(try Self.saved.get().backup.withLock { $0 })
        var settings = SimulatedClusterSettings()
        (settings.chunkDisks, settings.segmentBytes) = ([diskBytes], 1 << 20)
        try Testbed(seed: 2, settings).run(within: .seconds(900), createsBucket: false) { testbed in
            let storage = MemoryStorage(on: testbed.simulator.loop)
            storage.files = backup.files
            let id = try testbed.node(0).identity.configuration.cluster
            try await scenario(
                BackupWorld(testbed: testbed, storage: storage, id: id, keys: backup.keys))
        }
    }

    /// Returns the number of chunks that this run has written.
    private static func restore(
        _ world: BackupWorld, afterBatch: @escaping @Sendable () -> Void = {}
    ) async throws -> Int {
        try await world.operate {
            try await RestoreRun(
                world.repository().reader(), into: world.testbed.cluster.makeOperator().cluster,
                build: "test", environment: world.environment
            ).run { _ in afterBatch() }?.chunks ?? 0
        }
    }

    private static func expectObjects(_ testbed: Testbed) async throws {
        for (index, size) in Self.sizes.enumerated() {
            let name = try key("\(index)")
            let found = try await testbed.retry { await $0.get(name, through: testbed[0]) }
            let isEqual = found.body == bytes(size, UInt64(index))
            #expect(isEqual, "\(name)")
        }
    }
}
