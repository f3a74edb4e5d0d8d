import Backup
import Catalog
import OrderedStorage
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// A backup of a leader whose scans leave out rows is complete, or fails.
struct WitnessedBackupTests {
    private static func fill(_ world: BackupWorld) async throws {
        for number in 1...6 as ClosedRange<UInt64> {
            try await world.put("file-\(number)", number == 6 ? 0 : 20_000, seed: number)
        }
    }

    @Test(arguments: CatalogFamilies.all)
    func `a sole voter's backup fails`(family: Family) throws {
        try BackupWorld.run { world in
            try await Self.fill(world)
            if family == CatalogFamilies.rows {
                let skipped = SkippedRows(family: family, keys: BackupRows.chunks)
                try world.testbed.store(on: world.testbed[0]).skip(skipped)
            } else {
                try await world.testbed.skipHalf(of: family, on: world.testbed[0])
            }
            let error = await #expect(throws: BackupError.self) { try await world.create() }
            #expect(String(describing: error).contains("the metadata is damaged"))
            try await expectEqual(world.verify().count, 0)
            await expectEqual(world.testbed.replicaDamage().count, 1)
        }
    }

    @Test(arguments: [CatalogFamilies.heads, CatalogFamilies.manifests])
    func `with three voters, the next leader supplies the rows`(family: Family) throws {
        try BackupWorld.run(nodes: 3) { world in
            try await Self.fill(world)
            let rows = try await world.liveObjects()
            try await world.testbed.skipHalf(of: family, on: try await world.testbed.leader())
            try await world.create()
            try await expectEqual(world.savedObjects(), rows)
            try await world.expectChunks([5])
        }
    }
}
