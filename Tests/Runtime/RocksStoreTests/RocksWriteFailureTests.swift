import Foundation
import OrderedStorage
import Primitives
import RocksStore
import TestSupport
import Testing

/// Makes the writes of a real store fail. A store that hangs can't be closed, so each story runs in
/// its own process, which an alarm ends.
@Suite struct RocksWriteFailureTests {
    private static let rows = Family(index: 0, name: "rows")
    private static let applied = Family(index: 1, name: "applied")
    private static let alarmSeconds: UInt32 = 60

    private static func open(_ path: String, isLogged: Bool = false) throws -> any OrderedStore {
        try RocksStoreFactory().open(
            path, StoreOptions(families: [self.rows, self.applied], isLogged: isLogged))
    }

    /// A manifest lists each table's first and last key, so long keys make it the largest file.
    private static func key(_ number: UInt8) -> [UInt8] { Array(repeating: number, count: 3_000) }

    /// Returns batch `number`, which adds a row and records itself in the other family.
    private static func batch(_ number: UInt8, fillerKibibytes: Int = 0) -> WriteBatch {
        var (batch, random) = (WriteBatch(), SeededGenerator(seed: UInt64(number)))
        batch.put(self.rows, self.key(number), [number])
        // The fillers of all batches interleave, so a compaction has to rewrite them.
        for index in 0..<fillerKibibytes / 64 {
            let words = (0..<8 << 10).map { _ in random.next() }
            batch.put(self.rows, [0, UInt8(index), number], words.withUnsafeBytes(Array.init))
        }
        batch.put(self.applied, [0], [number])
        return batch
    }

    /// Opens the store, checks that it holds whole batches from the first on, and counts them.
    private static func batchCount(in path: String, isLogged: Bool = false) throws -> UInt8 {
        let store = try self.open(path, isLogged: isLogged)
        defer { store.close() }
        let count = try store.get(self.applied, [0])?.first ?? 0
        let cursor = store.scan(self.rows, KeyRange(start: [1], end: nil))
        var numbers: [UInt8] = []
        while let pair = try cursor.next() { numbers += pair.value }
        #expect(numbers == (0..<count).map { $0 + 1 })
        return count
    }

    /// Returns whether `work` succeeded. It may fail only because the disk is full.
    private static func hasSpace(for work: () throws -> Void) throws -> Bool {
        do { try work() } catch StoreError.full { return false }
        return true
    }

    /// Waits until the store has resumed, which takes up to five seconds, and persists a batch.
    private static func persist(_ number: UInt8, in store: any OrderedStore) throws {
        while try !self.hasSpace(for: store.flush) { usleep(100_000) }
        try store.write(self.batch(number), .unlogged)
        try store.flush()
        #expect(try store.getDurable(self.applied, [0]) == [number])
    }

    /// Makes this process's writes fail with `EFBIG` beyond an offset.
    private static func limitFiles(toBytes limitBytes: Int) {
        signal(SIGXFSZ, SIG_IGN)
        let limit = rlimit(rlim_cur: rlim_t(limitBytes), rlim_max: rlim_t(limitBytes))
        #expect(setrlimit(__rlimit_resource_t(RLIMIT_FSIZE.rawValue), [limit]) == 0)
    }

    @Test(.full, .enabled(if: getuid() == 0, "needs root"))
    func `a store resumes after flushes have failed on a full disk`() async throws {
        try await SmallDisk.with(mebibytes: 64) { disk throws in
            await #expect(processExitsWith: .success) { [disk = disk as SmallDisk] in
                alarm(Self.alarmSeconds)
                let store = try Self.open(disk.path + "/store")
                try store.write(Self.batch(1), .unlogged)
                try disk.fill(leaving: 0)
                // RocksDB pauses for a second after a failed flush, and the hang needs two of them.
                for _ in 0..<25 {
                    #expect(try !Self.hasSpace(for: store.flush))
                    usleep(100_000)
                }
                try disk.free()
                try Self.persist(2, in: store)
                // Closing must wait for its flush too.
                try store.write(Self.batch(3, fillerKibibytes: 1 << 10), .unlogged)
                store.close()
            }
            #expect(try Self.batchCount(in: disk.path + "/store") == 3)
        }
    }

    @Test(.full, .enabled(if: getuid() == 0, "needs root"))
    func `a store resumes after a compaction has failed on a full disk`() async throws {
        try await SmallDisk.with(mebibytes: 64) { disk throws in
            await #expect(processExitsWith: .success) { [disk = disk as SmallDisk] in
                alarm(Self.alarmSeconds)
                let store = try Self.open(disk.path + "/store")
                // The fourth table starts a compaction that needs 8 MiB. Small flushes still fit.
                try disk.fill(leaving: 12 << 20)
                for number in 1...4 as ClosedRange<UInt8> {
                    try store.write(Self.batch(number, fillerKibibytes: 2 << 10), .unlogged)
                    _ = try Self.hasSpace(for: store.flush)
                }
                repeat {
                    usleep(500_000)
                } while try Self.hasSpace(for: {
                    try store.write(Self.batch(4), .unlogged)
                    try store.flush()
                })
                try disk.free()
                try Self.persist(5, in: store)
                store.close()
            }
            #expect(try Self.batchCount(in: disk.path + "/store") == 5)
        }
    }

    /// A flush needs a few pages for its tables, and then two for the manifest.
    @Test(.full, .enabled(if: getuid() == 0, "needs root"), arguments: 0..<8)
    func `a store opens again wherever a flush ran out of space`(freePages: Int) async throws {
        try await SmallDisk.with(mebibytes: 64) { disk throws in
            await #expect(processExitsWith: .success) {
                [disk = disk as SmallDisk, freePages = freePages as Int] in
                alarm(Self.alarmSeconds)
                let store = try Self.open(disk.path + "/store")
                try Self.persist(1, in: store)
                try store.write(Self.batch(2), .unlogged)
                try disk.fill(leaving: freePages << 12)
                _ = try Self.hasSpace(for: store.flush)
                try disk.free()
                try Self.persist(3, in: store)
                store.close()
            }
            #expect(try Self.batchCount(in: disk.path + "/store") == 3)
        }
    }

    /// To resume after a failed write to its manifest, RocksDB writes a new one. Before 9.5, it
    /// takes that for the current one even if it fails too (facebook/rocksdb#12865).
    @Test(.full, .enabled(if: getuid() == 0, "needs root"))
    func `a store keeps its manifest if the replacement can't be written`() async throws {
        try await SmallDisk.with(mebibytes: 64) { disk throws in
            await #expect(processExitsWith: .success) { [disk = disk as SmallDisk] in
                alarm(Self.alarmSeconds)
                let store = try Self.open(disk.path + "/store")
                try Self.persist(1, in: store)
                try store.write(Self.batch(2), .unlogged)
                try disk.fill(leaving: 3 << 12)
                let full = #expect(throws: StoreError.self) { try store.flush() }
                #expect(full?.description.contains("MANIFEST") == true)
                let log = URL(fileURLWithPath: disk.path + "/store/LOG")
                try Data().write(to: log)
                Self.limitFiles(toBytes: 4 << 10)
                try disk.free()
                while try !String(contentsOf: log, encoding: .utf8).contains("edit to MANIFEST") {
                    usleep(100_000)
                }
                store.close()
            }
            #expect(try Self.batchCount(in: disk.path + "/store") == 1)
        }
    }

    /// Opening writes a new manifest too, so the smaller limits fail there.
    @Test(.full, arguments: Tier.sample(stride(from: 0, to: 48 << 10, by: 2 << 10)), [false, true])
    func `a store opens again wherever a write hit the limit on file sizes`(
        limitBytes: Int, isLogged: Bool
    ) async throws {
        let directory = try TestDirectory(prefersMemory: true)
        let path = directory.fresh()
        let store = try Self.open(path, isLogged: isLogged)
        for number in 1...3 as ClosedRange<UInt8> {
            try store.write(Self.batch(number), isLogged ? .synced : .unlogged)
            try store.reclaim()
        }
        store.close()
        await #expect(processExitsWith: .success) {
            [path = path as String, limitBytes = limitBytes as Int, isLogged = isLogged as Bool] in
            alarm(Self.alarmSeconds)
            Self.limitFiles(toBytes: limitBytes)
            #expect(throws: StoreError.self) {
                let store = try Self.open(path, isLogged: isLogged)
                defer { store.close() }
                for number in 4...100 as ClosedRange<UInt8> {
                    try store.write(Self.batch(number), isLogged ? .synced : .unlogged)
                    try store.reclaim()
                }
            }
        }
        #expect(try Self.batchCount(in: path, isLogged: isLogged) >= 3)
    }
}
