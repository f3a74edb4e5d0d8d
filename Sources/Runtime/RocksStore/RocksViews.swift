import CRocksDB
import OrderedStorage
import Synchronization

/// A RocksDB snapshot.
///
/// `@unchecked Sendable`: its pointers are immutable, and any thread may read through a snapshot.
final class RocksSnapshot: OrderedSnapshot, @unchecked Sendable {
    private let database: RocksDatabase
    private let snapshot: OpaquePointer?
    private let reads: OpaquePointer?

    init(_ database: RocksDatabase) {
        self.database = database
        self.snapshot = database.makeSnapshot()
        self.reads = rocksdb_readoptions_create()
        rocksdb_readoptions_set_snapshot(self.reads, self.snapshot)
        database.views.add(1, ordering: .relaxed)
    }

    deinit {
        rocksdb_readoptions_destroy(self.reads)
        self.database.release(self.snapshot)
        self.database.views.subtract(1, ordering: .relaxed)
    }

    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.database.get(family, key, self.reads)
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        makeRocksCursor(self.database, family, range, at: self)
    }

    /// Makes reads with these options go through the snapshot.
    func pin(_ reads: OpaquePointer?) {
        rocksdb_readoptions_set_snapshot(reads, self.snapshot)
    }
}

/// Creates a cursor. An invalid family or an empty range gets an `EmptyCursor`, because RocksDB
/// asserts that a range does not end before its start.
func makeRocksCursor(
    _ database: RocksDatabase, _ family: Family, _ range: KeyRange,
    at snapshot: RocksSnapshot? = nil
) -> any OrderedCursor {
    do throws(StoreError) {
        try database.options.check(family)
        guard !range.isEmpty else { return EmptyCursor(error: nil) }
        return RocksCursor(database, family, range, at: snapshot)
    } catch { return EmptyCursor(error: error) }
}

/// The cursor of an empty range or a failed scan.
final class EmptyCursor: OrderedCursor {
    private let error: StoreError?
    init(error: StoreError?) { self.error = error }
    func next() throws(StoreError) -> KeyValue? {
        if let error = self.error { throw error }
        return nil
    }
    func seek(_ key: [UInt8]) {}
}

/// The snapshot of a closed store.
final class ClosedSnapshot: OrderedSnapshot {
    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        throw .usedAfterClose
    }
    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        EmptyCursor(error: .usedAfterClose)
    }
}
