import Foundation
import OrderedStorage
import Primitives
import RocksStore

/// The files of a store that has several tables in one level and newer data above them, and the
/// rows that it must return.
struct LayeredStore {
    /// Where the store has range deletions. Every shape has overwrites and point deletions.
    enum Shape: String, CaseIterable, Codable {
        case noRangeDeletions
        /// In the lowest level beside the rows that they cover, and in the tables above it.
        case rangeDeletionsInTables
        /// In the memtable, and in the write-ahead log if there is one.
        case rangeDeletionsInMemory
    }

    /// Each way in which the product opens a store.
    enum Opening: String, CaseIterable, Codable {
        case logged, unlogged, disposable, readOnlyLogged, readOnlyUnlogged, damaged

        var isLogged: Bool { [.logged, .readOnlyLogged, .damaged].contains(self) }
        var isWritable: Bool { [.logged, .unlogged, .disposable].contains(self) }
        var durability: WriteDurability { self.isLogged ? .buffered : .unlogged }

        /// Opens with an empty block cache, so that reads go to the files. A writable store keeps
        /// few files open, so that reads have to open most tables.
        func open(_ path: String) throws(StoreError) -> any OrderedStore {
            let factory = RocksStoreFactory(filesPerStore: 20)
            let options = StoreOptions(
                families: [LayeredStore.rows], isLogged: self.isLogged,
                isDisposable: self == .disposable)
            return switch self {
            case .logged, .unlogged, .disposable: try factory.open(path, options)
            case .readOnlyLogged, .readOnlyUnlogged: try factory.openReadOnly(path, options)
            case .damaged: try factory.openDamaged(path, options)
            }
        }
    }

    static let rows = Family(index: 0, name: "rows")
    /// Values don't compress, so no data block with a row is smaller. Three rows fill a block.
    static let valueBytes = 3_000
    private static let rowsPerTable: UInt8 = 9

    /// The directory, as a crash leaves it.
    let path: String
    let opening: Opening
    /// One more than the largest key. Keys have one byte.
    let keyCount: UInt8
    /// The rows that `open` must show.
    private(set) var expected: [UInt8: [UInt8]] = [:]
    /// The rows that survive a crash after `open`.
    private(set) var durable: [UInt8: [UInt8]] = [:]
    /// The last batch, which is in no table.
    private var recent = WriteBatch()
    private var random = SeededGenerator(seed: 1)

    init(
        _ shape: Shape, _ opening: Opening, lowestTables: UInt8 = 4, in directory: TestDirectory
    ) throws {
        self.opening = opening
        self.keyCount = lowestTables * Self.rowsPerTable
        self.path = directory.fresh()
        let live = directory.fresh()
        let store = try (opening.isLogged ? Opening.logged : .unlogged).open(live)
        defer { store.close() }
        // Flushes and compactions drop deleted rows unless a snapshot can see them.
        var snapshots: [any OrderedSnapshot] = []
        let hasStoredRanges = shape == .rangeDeletionsInTables
        for first in stride(from: 0, to: self.keyCount, by: Int(Self.rowsPerTable)) {
            try self.write(self.batch(putting: first..<first + Self.rowsPerTable), to: store)
            snapshots.append(store.snapshot())
            // These cover the end of one block and the start of the next.
            let ranges = hasStoredRanges && first % 2 == 0 ? [first + 2..<first + 5] : []
            try self.write(self.batch(deleting: [first + 7], ranges: ranges), to: store)
            // The new table overlaps no other, so it moves to the lowest level as it is.
            try store.reclaim()
        }
        let ranges: [Range<UInt8>] = hasStoredRanges ? [6..<8, 13..<20, 31..<34] : []
        try self.write(self.batch(putting: [1, 10, 21], deleting: [12], ranges: ranges), to: store)
        try self.write(self.batch(putting: [15, 32]), to: store)
        // A checkpoint flushes first, which leaves one table above the lowest level.
        try store.checkpoint(into: directory.fresh())

        self.durable = self.expected
        self.recent = self.batch(
            putting: [3, 28], deleting: [23],
            ranges: shape == .rangeDeletionsInMemory ? [4..<7, 16..<20, 29..<32] : [])
        if opening != .readOnlyUnlogged { try self.write(self.recent, to: store) }
        if opening.isLogged { self.durable = self.expected }
        try FileManager.default.moveItem(atPath: directory.crashed(live), toPath: self.path)
        snapshots.removeAll()
    }

    /// Opens a copy of the files. A writable store gets the last batch into its memtable again.
    func open(_ copy: String) throws(StoreError) -> any OrderedStore {
        let store = try self.opening.open(copy)
        if self.opening.isWritable { try store.write(self.recent, self.opening.durability) }
        return store
    }

    private mutating func batch(
        putting keys: some Sequence<UInt8> = [], deleting deleted: [UInt8] = [],
        ranges: [Range<UInt8>] = []
    ) -> WriteBatch {
        var batch = WriteBatch()
        for range in ranges {
            batch.delete(
                Self.rows, in: KeyRange(start: [range.lowerBound], end: [range.upperBound]))
        }
        for key in deleted { batch.delete(Self.rows, [key]) }
        for key in keys {
            let words = (0..<Self.valueBytes / 8).map { _ in self.random.next() }
            batch.put(Self.rows, [key], words.withUnsafeBytes(Array.init))
        }
        return batch
    }

    private mutating func write(_ batch: WriteBatch, to store: any OrderedStore) throws {
        try store.write(batch, self.opening.durability)
        for change in batch.changes {
            switch change {
            case .put(_, let key, let value): self.expected[key[0]] = value
            case .delete(_, let key): self.expected[key[0]] = nil
            case .deleteRange(_, let range):
                self.expected = self.expected.filter { !range.contains([$0.key]) }
            }
        }
    }
}
