import Foundation
import OrderedStorage
import Primitives
import RocksStore
import TestSupport
import Testing

@Suite struct RocksStoreTests {
    private static let rows = Family(index: 0, name: "rows")
    private static let sums = Family(index: 1, name: "default")

    private let directory: TestDirectory
    private let factory = RocksStoreFactory()

    init() throws { self.directory = try TestDirectory() }

    private func open(
        _ path: String, families: [Family] = [rows, sums], isLogged: Bool = false
    ) throws -> any OrderedStore {
        try self.factory.open(path, StoreOptions(families: families, isLogged: isLogged))
    }

    @Test func `the size of a flushed range is estimated within a tenth`() throws {
        let store = try self.open(self.directory.fresh())
        defer { store.close() }
        var (batch, random) = (WriteBatch(), SeededGenerator(seed: 1))
        for key in 0..<200 as Range<UInt8> {
            batch.put(
                Self.rows, [key], (0..<5_000).map { _ in UInt8(truncatingIfNeeded: random.next()) })
        }
        try store.write(batch, .unlogged)
        try store.flush()
        let part = try store.approximateBytes(Self.rows, KeyRange(start: [20], end: [80]))
        #expect((270_000...330_000).contains(part))
        #expect((900_000...1_100_000).contains(try store.approximateBytes(Self.rows, .all)))
        #expect(try store.approximateBytes(Self.sums, .all) == 0)
    }

    @Test func `a cached lookup avoids the disk and finds data that was read before`() throws {
        let path = self.directory.fresh()
        let store = try self.open(path)
        var batch = WriteBatch()
        for key in 0..<100 as Range<UInt8> { batch.put(Self.rows, [key], [key]) }
        try store.write(batch, .unlogged)
        #expect(store.getIfCached(Self.rows, [5]) == .found([5]))
        #expect(store.getIfCached(Self.rows, [200]) == .absent)
        store.close()

        let cold = try RocksStoreFactory().open(
            path, StoreOptions(families: [Self.rows, Self.sums], isLogged: false))
        defer { cold.close() }
        #expect(cold.getIfCached(Self.rows, [5]) == .unknown)
        #expect(try cold.get(Self.rows, [5]) == [5])
        #expect(cold.getIfCached(Self.rows, [5]) == .found([5]))
        #expect(cold.getIfCached(Self.rows, [200]) != .found([200]))
    }

    @Test func `a table whose index exceeds a cache shard is still cached in parts`() throws {
        // Blocks fall into the cache's 16 shards at random. With less memory, one pinned block
        // could fill its shard, and the result would depend on which others share that.
        let store = try RocksStoreFactory(cacheBytes: 2 << 20).open(
            self.directory.fresh(), StoreOptions(families: [Self.rows], isLogged: false))
        defer { store.close() }
        let prefix = [UInt8](repeating: 7, count: 1_000)
        let keys = (0..<5_000).map { prefix + Array("\($0)".utf8) }
        var batch = WriteBatch()
        for key in keys { batch.put(Self.rows, key, prefix) }
        try store.write(batch, .unlogged)
        try store.reclaim()
        let cached = try keys.count { key in
            #expect([.unknown, .found(prefix)].contains(store.getIfCached(Self.rows, key)))
            _ = try store.get(Self.rows, key)
            return store.getIfCached(Self.rows, key) == .found(prefix)
        }
        #expect(cached > keys.count / 2)
    }

    @Test func `a store keeps nearly as many tables open as it may`() throws {
        let path = self.directory.fresh()
        let store = try self.open(path)
        defer { store.close() }
        for key in 0..<80 as Range<UInt8> {
            var batch = WriteBatch()
            batch.put(Self.rows, [key], [key])
            try store.write(batch, .unlogged)
            try store.flush()
        }
        for key in 0..<80 as Range<UInt8> { _ = try store.get(Self.rows, [key]) }
        // A lookup that has to open a table doesn't count as cached.
        #expect((0..<80).allSatisfy { store.getIfCached(Self.rows, [$0]) == .found([$0]) })
    }

    @Test func `a cached lookup invents no empty row for a table that isn't open`() throws {
        let store = try RocksStoreFactory(filesPerStore: 20).open(
            self.directory.fresh(), StoreOptions(families: [Self.rows], isLogged: false))
        defer { store.close() }
        for key in 0..<40 as Range<UInt8> {
            var batch = WriteBatch()
            batch.put(Self.rows, [key], [key])
            try store.write(batch, .unlogged)
            try store.flush()
        }
        for key in 0..<40 as Range<UInt8> {
            #expect([.unknown, .found([key])].contains(store.getIfCached(Self.rows, [key])))
        }
    }

    @Test(.ci) func `reclaiming frees the disk space of deleted data`() throws {
        let path = self.directory.fresh()
        let store = try self.open(path, isLogged: true)
        defer { store.close() }
        var random = SeededGenerator(seed: 1)
        for key in 0..<200 as Range<UInt8> {
            var batch = WriteBatch()
            let value = (0..<20_000).map { _ in UInt8.random(in: 0...255, using: &random) }
            batch.put(Self.rows, [key], value)
            try store.write(batch, .buffered)
        }
        var batch = WriteBatch()
        batch.delete(Self.rows, in: KeyRange(start: [0], end: [199]))
        try store.write(batch, .synced)
        #expect(try Self.logAndTableBytes(in: path) > 4_000_000)

        try store.reclaim()
        // RocksDB may still be deleting the obsolete files in the background.
        let deadline = Date.now + 10
        while try Self.logAndTableBytes(in: path) >= 400_000, Date.now < deadline { usleep(1_000) }
        #expect(try Self.logAndTableBytes(in: path) < 400_000)
        #expect(try store.get(Self.rows, [198]) == nil)
        #expect(try store.get(Self.rows, [199])?.count == 20_000)
    }

    /// Sums file sizes rather than blocks, because an open log is preallocated.
    private static func logAndTableBytes(in directory: String) throws -> Int {
        try FileManager.default.contentsOfDirectory(atPath: directory)
            .filter { $0.hasSuffix(".log") || $0.hasSuffix(".sst") }
            .reduce(0) { sum, name in
                var status = stat()
                return sum + (stat(directory + "/" + name, &status) == 0 ? status.st_size : 0)
            }
    }

    @Test func `a directory cannot be opened twice`() throws {
        let path = self.directory.fresh()
        let store = try self.open(path)
        #expect(throws: StoreError.self) { try self.open(path) }
        store.close()
        try self.open(path).close()
    }

    @Test func `a store without one of its families is refused`() throws {
        let path = self.directory.fresh()
        try self.open(path).close()
        #expect {
            try self.open(path, families: [Family(index: 0, name: "default")])
        } throws: { error in
            guard case StoreError.misuse = error else { return false }
            return true
        }
    }

    @Test func `a new family is created at the next open`() throws {
        let path = self.directory.fresh()
        try self.open(path).close()
        let late = Family(index: 2, name: "late")
        let store = try self.open(path, families: [Self.rows, Self.sums, late])
        defer { store.close() }
        #expect(try store.get(late, [1]) == nil)
    }

    @Test func `a directory that cannot be created is a device error`() throws {
        #expect {
            try self.open(self.directory.fresh() + "/missing/store")
        } throws: { error in
            guard case StoreError.device = error else { return false }
            return true
        }
    }

    @Test(arguments: [
        (
            "IO error: No space left on device: While appending to file: /d/7.log: No space left "
                + "on device", "full"
        ),
        ("Corruption: block checksum mismatch: stored = 1, computed = 2", "corrupt"),
        ("Invalid argument: Column families not opened: rows", "misuse"),
        ("IO error: While fdatasync: /d/7.log: Input/output error", "device"),
        ("Result incomplete: ", "device"),
    ])
    func `errors are classified by RocksDB's status text`(_ words: String, _ kind: String) {
        let seen =
            switch StoreError(rocksStatus: words) {
            case .device(let said): ("device", said)
            case .corrupt(let said): ("corrupt", said)
            case .full(let said): ("full", said)
            case .misuse(let said): ("misuse", said)
            case .aborted: ("aborted", "")
            }
        #expect(seen == (kind, words))
    }

    @Test func `many threads see whole batches`() async throws {
        let store = try self.open(self.directory.fresh())
        defer { store.close() }
        // Each batch moves an amount from one row to another: the sum of a snapshot never changes.
        var initial = WriteBatch()
        for key in 0..<8 as Range<UInt8> { initial.put(Self.rows, [key], [100]) }
        try store.write(initial, .unlogged)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try Self.moveAmounts(in: store, seed: 1) }
            for _ in 0..<3 {
                group.addTask {
                    for _ in 0..<300 {
                        let cursor = store.snapshot().scan(Self.rows, .all)
                        var sum = 0
                        while let pair = try cursor.next() { sum += Int(pair.value[0]) }
                        #expect(sum == 800)
                    }
                }
            }
            group.addTask { for _ in 0..<10 { try store.flush() } }
            try await group.waitForAll()
        }
    }

    private static func moveAmounts(in store: any OrderedStore, seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<3_000 {
            let from = UInt8.random(in: 0..<8, using: &random)
            let to = UInt8.random(in: 0..<8, using: &random)
            guard from != to, let left = try store.get(self.rows, [from])?.first, left > 0,
                let right = try store.get(self.rows, [to])?.first, right < .max
            else { continue }
            var batch = WriteBatch()
            batch.put(self.rows, [from], [left - 1])
            batch.put(self.rows, [to], [right + 1])
            try store.write(batch, .unlogged)
        }
    }
}
