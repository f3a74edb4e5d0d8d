import Backup
import Catalog
import ClusterClient
import IORuntime
import Node
import OrderedStorage
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// What keeps a long history cheap and intact.
@Suite struct UpkeepTests {
    @Test func `a backup reads only the headers of new packs`() throws {
        try BackupWorld.run { world in
            let place = IndexPlace(MemoryStoreFactory(), cache: "/index")
            var indexed: Set<String> = []
            for round in 0..<6 {
                try await world.put("file-\(round)", 20_000, seed: UInt64(round))
                let packs = world.storage.files.keys.filter {
                    $0.contains("/packs/") && !$0.hasSuffix(".copy")
                }
                world.storage.state.withLock { $0.reads = [] }
                try await world.create { ($0.indexPlace, $0.verifiedShare) = (place, 0) }
                let headers = world.storage.state.withLock { $0.reads }
                    .filter { $0.start == 0 && $0.path.contains("/packs/") }.map(\.path)
                #expect(headers.sorted() == Set(packs).subtracting(indexed).sorted())
                indexed = Set(packs)
            }
            // The cache must notice a pack that is gone, and one that is cut short.
            let chunks = indexed.filter { world.storage.files[$0 + ".copy"] == nil }.sorted()
            world.storage.files[chunks[0]] = nil
            world.storage.files[chunks[1]]?.removeLast()
            try await world.create { ($0.indexPlace, $0.verifiedShare) = (place, 0) }
            try await world.expectChunks([1, 2, 3, 4, 5, 6, 6])
        }
    }

    @Test(.ci) func `successive backups verify every pack, and repair the older backups`() throws {
        try BackupWorld.run { world in
            for round in 0..<6 {
                try await world.put("file-\(round)", 50_000, seed: UInt64(round))
                try await world.create()
            }
            for (path, file) in world.storage.files where file.count > 50_000 {
                world.storage.files[path]?[9_000] ^= 1
            }
            var found: [Int] = []
            for _ in 0..<8 { found.append(try await world.create().damage.count) }
            #expect(found.reduce(0, +) == 6 && found.allSatisfy { $0 <= 4 })
            #expect(try await world.verify().flatMap(\.problems) == [])
            #expect(try await world.status().heads[0].damaged != nil)
            try await world.create { $0.verifiedShare = 1 }
            #expect(try await world.status().heads[0].damaged == nil)
        }
    }

    @Test func `a bad sector stops no backup, and a prune deletes its pack`() throws {
        try BackupWorld.run { world in
            try await world.put("large", 100 << 10)
            try await world.create()
            let pack = try #require(world.storage.files.max { $0.value.count < $1.value.count }).key
            world.storage.state.withLock { $0.unreadable = pack }
            #expect(try await world.create().damage.count == 1)
            try await world.prune(keeping: 2)
            #expect(world.storage.files[pack] == nil)
            try await world.expectChunks([1, 1])
        }
    }

    @Test func `a prune doesn't rely on a header that only its cache has`() throws {
        try BackupWorld.run { world in
            try await world.put("large", 100 << 10)
            try await world.create()
            let first = try #require(world.storage.files.first { $0.value.count > 100 << 10 })
            world.storage.files[first.key] = nil
            try await world.create()
            world.storage.files[first.key] = first.value
            let place = IndexPlace(MemoryStoreFactory(), cache: "/index")
            try await world.create { $0.indexPlace = place }
            let packs = world.storage.files.filter { $0.value.count > 100 << 10 }.keys.sorted()
            try #require(packs.count == 2)
            world.storage.files[packs[0]]?[20] ^= 1
            _ = try await world.operate {
                var run = world.makeRun()
                run.indexPlace = place
                return try await run.prune(keeping: .init(newest: 1))
            }
            try await world.expectChunks([1])
        }
    }

    @Test func `a reader finds a blob that moves while it lists the packs`() throws {
        try BackupWorld.run { world in
            try await world.put("large", 100 << 10)
            try await world.create()
            let pack = try #require(world.storage.files.first { $0.value.count > 100 << 10 })
            world.storage.state.withLock { $0.late = pack.key }
            try await world.expectChunks([1])
        }
    }

    @Test func `a prune names an older backup that has lost a pack`() throws {
        try BackupWorld.run { world in
            try await world.put("large", 100 << 10)
            let name = try await world.create().backup.name
            try await world.delete("large")
            try await world.create()
            world.storage.files = world.storage.files.filter { $0.value.count < 100 << 10 }
            #expect(try await world.prune(keeping: 2).damagedBackups == [name])
        }
    }

    @Test func `a missing newest backup is noticed, and its number isn't reused`() throws {
        try BackupWorld.run { world in
            try await world.create()
            let name = try await world.create().backup.name
            world.storage.files = world.storage.files.filter { !$0.key.contains(name) }
            let problem = "the newest backup, \(name), is missing"
            #expect(try await world.verify().map(\.problems) == [[problem]])
            await #expect(throws: BackupError.self) { try await world.prune(keeping: 1) }
            let created = try await world.create()
            #expect(created.damage == [problem])
            #expect(created.backup.sequence == 3)
        }
    }

    @Test func `a backup that can't fit writes nothing, and a prune needs no free space`() throws {
        try BackupWorld.run { world in
            try await world.put("old", 600 << 10)
            try await world.create()
            try await world.delete("old")
            try await world.create()
            try await world.put("new", 300 << 10, seed: 2)
            let (files, sizeBytes) = (world.storage.files, world.storage.sizeBytes)
            world.storage.state.withLock { $0.capacityBytes = sizeBytes }
            let error = await #expect(throws: BackupError.self) { try await world.create() }
            #expect(error?.description.hasPrefix("the backup needs") == true)
            #expect(world.storage.files == files)
            try await world.prune(keeping: 1)
            try await world.create()
            try await world.expectChunks([0, 2])
        }
    }

    @Test func `locks are extended once per step, for every file that a restore reads`() throws {
        try BackupWorld.run { world in
            try await world.put("large", 100 << 10)
            try await world.create()
            for (step, extends) in [(1, true), (1, false), (2, true)] as [(Int64, Bool)] {
                let files = world.storage.files.keys.filter { !$0.hasSuffix("/newest") }.sorted()
                world.storage.state.withLock {
                    ($0.lockedUntil, $0.extended) = (Timestamp(milliseconds: step), [])
                }
                try await world.create()
                let extended = world.storage.state.withLock { $0.extended.sorted() }
                #expect(extended == (extends ? files : []))
            }
        }
    }

    @Test func `a hidden backup in a locked bucket is damage, but an interrupted prune is not`()
        throws
    {
        try BackupWorld.run { world in
            world.storage.state.withLock { $0.lock = BucketLock(days: 8, isCompliance: true) }
            for _ in 0..<3 { try await world.create() }
            for changes in 0..<4 {
                world.storage.fail(after: changes)
                await #expect(throws: BackupError.storage("the disk failed")) {
                    try await world.prune(keeping: 1)
                }
                world.storage.fail(after: .max)
                #expect(try await world.create().damage == [])
            }
            world.storage.files = world.storage.files.filter { !$0.key.contains("/000000006-") }
            await #expect(throws: BackupError.self) { try await world.prune(keeping: 1) }
            #expect(try await world.create().damage.count == 1)
            #expect(try await world.status().heads[0].damaged != nil)
            #expect(try await world.create().damage == [])
        }
    }

    @Test func `hiding every backup doesn't hide that the lock was weakened`() throws {
        try BackupWorld.run { world in
            let lock = BucketLock(days: 8, isCompliance: true)
            world.storage.state.withLock { $0.lock = lock }
            try await world.create()
            world.storage.state.withLock { $0.lock = nil }
            world.storage.files = world.storage.files.filter { !$0.key.contains("/backups/") }
            await #expect(throws: BackupError.lockWeakened(from: lock)) { try await world.create() }
        }
    }

    @Test func `retention keeps the last backup of each period, and the newest whatever its date`()
        throws
    {
        let times = [
            "2026-10-31T23:00", "2026-11-02T10:00", "2026-11-30T10:00", "2026-12-23T10:00",
            "2026-12-24T10:00", "2026-12-29T10:00", "2026-12-30T09:00", "2026-12-30T09:45",
            "2026-12-30T10:00", "2026-12-30T10:15", "1999-01-01T00:00",
        ]
        let names = try times.enumerated().map { index, time in
            BackupRecord.name(
                UInt64(index), at: try #require(BackupRecord.parseTime(time + ":00Z")))
        }
        let retention = BackupRetention(newest: 1, hourly: 3, daily: 3, weekly: 3, monthly: 3)
        #expect(retention.kept(of: names).sorted() == [2, 4, 5, 7, 9, 10].map { names[$0] })
        #expect(BackupRetention(newest: 1).kept(of: names) == [names[10]])
    }
}
