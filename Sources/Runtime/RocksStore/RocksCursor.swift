import CRocksDB
import CRocksDBShim
import OrderedStorage
import Synchronization

/// A cursor over a range, which returns every row or fails. It reads no rows until the first
/// `next`. After an error it keeps throwing that error, also after a `seek`.
///
/// Before release 8.7, RocksDB's iterator can lose a read error (facebook/rocksdb#11782, #11786).
/// It merges the levels, and drops a level that fails as if it had ended. Say that one level has
/// three tables, with the rows a to f, g to m, and n to z, and that the first block of the second
/// has a flipped bit. A scan returns a to f, and then ends without an error. If lower levels hold
/// older values or deleted rows between g and z, it returns those. The same happens if the table
/// can't be opened, as when the process has no free descriptor.
///
/// So the cursor doesn't rely on the iterator's status. The shim counts the failed reads of each
/// thread, and an iterator reads only on the thread that calls it. If the count changes during a
/// call, its result is discarded. The step from f is such a call, so no wrong row gets out.
///
/// The option `ignore_range_deletions` also avoids the bug, but returns the rows that range
/// deletions cover. Telling those apart would take a lookup for each row, so the option only
/// serves to find out which error was lost.
final class RocksCursor: OrderedCursor {
    private enum Position {
        /// `next` seeks to the first pair at or after the key.
        case before([UInt8])
        /// `next` advances from the pair with this key.
        case on([UInt8])
        /// The range is exhausted until the next `seek`.
        case end
    }

    private let database: RocksDatabase
    private let family: Family
    /// Retained because the iterator reads through it.
    private let snapshot: RocksSnapshot?
    private let iterator: OpaquePointer?
    private let reads: OpaquePointer?
    private let start: [UInt8]
    /// The upper bound, which must stay allocated as long as the iterator exists.
    private let bound: UnsafeMutableBufferPointer<CChar>?
    /// Whether a read failed while the iterator was created, which opens the tables of level 0.
    private let isIncomplete: Bool
    private var position: Position
    /// The first error. The iterator remembers a failed block without reading it again, so a later
    /// call could lose the same error without changing the count.
    private var error: StoreError?

    /// The number of rows that `lostError` reads from each key, at most. That takes about 50 ms.
    private static let maxRowsReread = 100_000

    init(
        _ database: RocksDatabase, _ family: Family, _ range: KeyRange, at snapshot: RocksSnapshot?
    ) {
        self.database = database
        self.family = family
        self.snapshot = snapshot
        self.start = range.start
        self.position = .before(range.start)
        self.bound = range.end.map { end in
            let bound = UnsafeMutableBufferPointer<CChar>.allocate(capacity: end.count)
            _ = bound.initialize(from: end.lazy.map { CChar(truncatingIfNeeded: $0) })
            return bound
        }
        self.reads = Self.makeReads(below: self.bound, at: snapshot)
        let failedReads = holdfast_rocksdb_failed_reads()
        self.iterator = database.makeIterator(family, self.reads)
        self.isIncomplete = holdfast_rocksdb_failed_reads() != failedReads
        database.views.add(1, ordering: .relaxed)
    }

    deinit {
        rocksdb_iter_destroy(self.iterator)
        rocksdb_readoptions_destroy(self.reads)
        self.bound?.deallocate()
        self.database.views.subtract(1, ordering: .relaxed)
    }

    func next() throws(StoreError) -> KeyValue? {
        if let error = self.error { throw error }
        let failedReads = holdfast_rocksdb_failed_reads()
        switch self.position {
        case .before(let key): withCBytes(key) { rocksdb_iter_seek(self.iterator, $0, $1) }
        case .on: rocksdb_iter_next(self.iterator)
        case .end: return nil
        }
        let hasFailed = self.isIncomplete || holdfast_rocksdb_failed_reads() != failedReads
        guard !hasFailed, let key = Self.key(of: self.iterator) else {
            // An invalid iterator means either the end or an error.
            self.error = Self.error(of: self.iterator) ?? (hasFailed ? self.lostError() : nil)
            if let error = self.error { throw error }
            self.position = .end
            return nil
        }
        self.position = .on(key)
        var valueCount = 0
        let value = rocksdb_iter_value(self.iterator, &valueCount)
        return KeyValue(key: key, value: copyOfBytes(value, valueCount))
    }

    func seek(_ key: [UInt8]) {
        self.position = .before(KeyOrder.precedes(key, self.start) ? self.start : key)
    }

    /// Repeats the failed step with an iterator that reports its errors. Callers need the kind of
    /// error: a corrupt replica is rebuilt, which a lack of descriptors must not cause.
    private func lostError() -> StoreError {
        let reads = Self.makeReads(below: self.bound, at: self.snapshot)
        defer { rocksdb_readoptions_destroy(reads) }
        rocksdb_readoptions_set_ignore_range_deletions(reads, 1)
        let iterator = self.database.makeIterator(self.family, reads)
        defer { rocksdb_iter_destroy(iterator) }
        let origin: [UInt8]? =
            switch self.position {
            case .before(let key), .on(let key): key
            case .end: nil
            }
        // The step may have jumped over a deleted range of any size, so look at both of its ends.
        for case let key? in [origin, Self.key(of: self.iterator)] {
            withCBytes(key) { rocksdb_iter_seek(iterator, $0, $1) }
            for _ in 0..<Self.maxRowsReread {
                guard rocksdb_iter_valid(iterator) != 0 else { break }
                rocksdb_iter_next(iterator)
            }
            if let error = Self.error(of: iterator) { return error }
        }
        return .device("a table of the family \(self.family) could not be read during a scan")
    }

    /// Creates read options, which the caller must destroy.
    private static func makeReads(
        below bound: UnsafeMutableBufferPointer<CChar>?, at snapshot: RocksSnapshot?
    ) -> OpaquePointer? {
        let reads = rocksdb_readoptions_create()
        snapshot?.pin(reads)
        if let bound {
            rocksdb_readoptions_set_iterate_upper_bound(reads, bound.baseAddress, bound.count)
        }
        return reads
    }

    private static func key(of iterator: OpaquePointer?) -> [UInt8]? {
        guard rocksdb_iter_valid(iterator) != 0 else { return nil }
        var count = 0
        let start = rocksdb_iter_key(iterator, &count)
        return copyOfBytes(start, count)
    }

    private static func error(of iterator: OpaquePointer?) -> StoreError? {
        do { try rocksCall { rocksdb_iter_get_error(iterator, $0) } } catch { return error }
        return nil
    }
}
