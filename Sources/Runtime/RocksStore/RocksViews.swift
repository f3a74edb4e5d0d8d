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

    fileprivate func pin(_ reads: OpaquePointer?) {
        rocksdb_readoptions_set_snapshot(reads, self.snapshot)
    }
}

/// A cursor over a range. It does no I/O until the first `next`.
final class RocksCursor: OrderedCursor {
    private enum Position {
        /// `next` seeks to the first pair at or after the key.
        case before([UInt8])
        /// `next` advances from the current pair.
        case on
        /// The range is exhausted until the next `seek`.
        case end
    }

    private let database: RocksDatabase
    /// Retained because the iterator reads through it.
    private let snapshot: RocksSnapshot?
    private let iterator: OpaquePointer?
    private let reads: OpaquePointer?
    private let start: [UInt8]
    /// The upper bound, which must stay allocated as long as the iterator exists.
    private let bound: UnsafeMutableBufferPointer<CChar>?
    private var position: Position

    fileprivate init(
        _ database: RocksDatabase, _ family: Family, _ range: KeyRange, at snapshot: RocksSnapshot?
    ) {
        self.database = database
        self.snapshot = snapshot
        self.start = range.start
        self.position = .before(range.start)
        self.reads = rocksdb_readoptions_create()
        snapshot?.pin(self.reads)
        self.bound = range.end.map { end in
            let bound = UnsafeMutableBufferPointer<CChar>.allocate(capacity: end.count)
            _ = bound.initialize(from: end.lazy.map { CChar(truncatingIfNeeded: $0) })
            return bound
        }
        if let bound = self.bound {
            rocksdb_readoptions_set_iterate_upper_bound(
                self.reads, bound.baseAddress, bound.count)
        }
        self.iterator = database.makeIterator(family, self.reads)
        database.views.add(1, ordering: .relaxed)
    }

    deinit {
        rocksdb_iter_destroy(self.iterator)
        rocksdb_readoptions_destroy(self.reads)
        self.bound?.deallocate()
        self.database.views.subtract(1, ordering: .relaxed)
    }

    func next() throws(StoreError) -> KeyValue? {
        switch self.position {
        case .before(let key): withCBytes(key) { rocksdb_iter_seek(self.iterator, $0, $1) }
        case .on: rocksdb_iter_next(self.iterator)
        case .end: return nil
        }
        guard rocksdb_iter_valid(self.iterator) != 0 else {
            self.position = .end
            // An invalid iterator means either the end or an error.
            try rocksCall { rocksdb_iter_get_error(self.iterator, $0) }
            return nil
        }
        self.position = .on
        var keyCount = 0
        let key = rocksdb_iter_key(self.iterator, &keyCount)
        var valueCount = 0
        let value = rocksdb_iter_value(self.iterator, &valueCount)
        return KeyValue(key: copyOfBytes(key, keyCount), value: copyOfBytes(value, valueCount))
    }

    func seek(_ key: [UInt8]) {
        self.position = .before(KeyOrder.precedes(key, self.start) ? self.start : key)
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
