import CRocksDB
import CRocksDBShim
import OrderedStorage
import Primitives
import Synchronization

/// An open RocksDB database and its column families. It closes when the last reference is released.
/// Every call, snapshot and cursor holds one, because RocksDB aborts if it is closed while they
/// exist.
///
/// `@unchecked Sendable`: the pointers are immutable, the options are only read, and RocksDB allows
/// all of these calls from any thread (rocksdb/db.h).
final class RocksDatabase: @unchecked Sendable {
    let options: StoreOptions
    /// The number of live snapshots and cursors.
    let views = Atomic<Int>(0)

    /// RocksDB requires this family. It stays empty unless the options include it.
    private static let defaultFamily = "default"

    private let database: OpaquePointer
    private let isReadOnly: Bool
    /// The families in the order of the options, followed by the default family if it was added.
    private let handles: [OpaquePointer?]
    private let cachedReads: OpaquePointer?
    private let durableReads: OpaquePointer?
    private let plainReads: OpaquePointer?
    private let syncedWrites: OpaquePointer?
    private let bufferedWrites: OpaquePointer?
    private let unloggedWrites: OpaquePointer?

    /// Opens the database. With `isReadOnly`, it sees flushed data, and neither locks nor changes
    /// the directory. With `skipsDamage`, it opens despite corrupt log records and missing tables.
    init(
        _ directory: String, _ options: StoreOptions, cache: OpaquePointer,
        openFiles: Int = RocksTuning.openFiles, isReadOnly: Bool = false, skipsDamage: Bool = false
    ) throws(StoreError) {
        let rocksOptions = try makeRocksOptions(options, sharing: cache)
        defer { rocksdb_options_destroy(rocksOptions) }
        rocksdb_options_set_max_open_files(rocksOptions, Int32(openFiles))
        // The 64 default shards would each hold two of 128 files. Tables that are pinned
        // fill some of them, and the others in those shards are then reopened for every read.
        rocksdb_options_set_table_cache_numshardbits(rocksOptions, 1)
        if !isReadOnly {
            holdfast_rocksdb_log_warnings(
                rocksOptions, directory + "/LOG", RocksTuning.infoLogBytes)
        }
        if skipsDamage {
            rocksdb_options_set_paranoid_checks(rocksOptions, 0)
            rocksdb_options_set_wal_recovery_mode(
                rocksOptions, Int32(rocksdb_skip_any_corrupted_records_recovery))
        }
        var names = options.families.map(\.name)
        if !names.contains(Self.defaultFamily) { names.append(Self.defaultFamily) }
        let familyOptions = names.map { makeFamilyOptions(of: $0, from: rocksOptions) }
        defer { familyOptions.forEach(rocksdb_options_destroy) }
        var handles = [OpaquePointer?](repeating: nil, count: names.count)
        let opened = try withCStrings(names) { (names) throws(StoreError) -> OpaquePointer? in
            try rocksCall {
                isReadOnly
                    ? rocksdb_open_for_read_only_column_families(
                        rocksOptions, directory, Int32(names.count), names, familyOptions, &handles,
                        0, $0)
                    : rocksdb_open_column_families(
                        rocksOptions, directory, Int32(names.count), names, familyOptions, &handles,
                        $0)
            }
        }
        guard let opened else { throw .device("cannot open \(directory)") }
        self.options = options
        self.database = opened
        self.isReadOnly = isReadOnly
        self.handles = handles
        self.plainReads = rocksdb_readoptions_create()
        self.cachedReads = Self.reads(tier: 1)
        self.durableReads = Self.reads(tier: 2)
        self.syncedWrites = rocksdb_writeoptions_create()
        rocksdb_writeoptions_set_sync(self.syncedWrites, 1)
        self.bufferedWrites = rocksdb_writeoptions_create()
        self.unloggedWrites = rocksdb_writeoptions_create()
        rocksdb_writeoptions_disable_WAL(self.unloggedWrites, 1)
    }

    deinit {
        // RocksDB flushes when it closes, but after a full disk it doesn't wait (see Flush.cc). If
        // the flush fails, the store is left as after a crash, which its owner must expect anyway.
        if !self.options.isLogged, !self.isReadOnly { do { try self.flushFamilies() } catch {} }
        for writes in [self.syncedWrites, self.bufferedWrites, self.unloggedWrites] {
            rocksdb_writeoptions_destroy(writes)
        }
        for reads in [self.plainReads, self.cachedReads, self.durableReads] {
            rocksdb_readoptions_destroy(reads)
        }
        for handle in self.handles { rocksdb_column_family_handle_destroy(handle) }
        rocksdb_close(self.database)
    }

    /// Creates read options for a `ReadTier` (rocksdb/options.h). 1 is `kBlockCacheTier`, which
    /// reads only memory. 2 is `kPersistedTier`, which skips unlogged data that is not yet flushed.
    private static func reads(tier: Int32) -> OpaquePointer? {
        let reads = rocksdb_readoptions_create()
        rocksdb_readoptions_set_read_tier(reads, tier)
        return reads
    }
}

extension RocksDatabase {
    func write(_ batch: WriteBatch, _ durability: WriteDurability) throws(StoreError) {
        let changes = rocksdb_writebatch_create()
        defer { rocksdb_writebatch_destroy(changes) }
        for change in batch.changes { self.add(change, to: changes) }
        let writes =
            switch durability {
            case .synced: self.syncedWrites
            case .buffered: self.bufferedWrites
            case .unlogged: self.unloggedWrites
            }
        try rocksCall { rocksdb_write(self.database, writes, changes, $0) }
    }

    private func add(_ change: WriteBatch.Change, to changes: OpaquePointer?) {
        let handle = self.handles[change.family.index]
        switch change {
        case .put(_, let key, let value):
            withCBytes(key) { key, keyCount in
                withCBytes(value) { value, valueCount in
                    rocksdb_writebatch_put_cf(changes, handle, key, keyCount, value, valueCount)
                }
            }
        case .delete(_, let key):
            withCBytes(key) { rocksdb_writebatch_delete_cf(changes, handle, $0, $1) }
        case .deleteRange(_, let range):
            guard !range.isEmpty else { return }
            withCBytes(range.start) { start, startCount in
                withCBytes(range.end ?? Self.aboveAllKeys) { end, endCount in
                    rocksdb_writebatch_delete_range_cf(
                        changes, handle, start, startCount, end, endCount)
                }
            }
        }
    }

    /// An end key for unbounded range deletes. It sorts after every key of valid length.
    private static let aboveAllKeys = [UInt8](
        repeating: 0xff, count: WriteBatch.maxKeyBytes + 1)

    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.get(family, key, self.plainReads)
    }

    func getDurable(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.get(family, key, self.durableReads)
    }

    func get(
        _ family: Family, _ key: [UInt8], _ reads: OpaquePointer?
    ) throws(StoreError) -> [UInt8]? {
        try self.options.check(family)
        let pinned = try rocksCall { error in
            withCBytes(key) {
                rocksdb_get_pinned_cf(
                    self.database, reads, self.handles[family.index], $0, $1, error)
            }
        }
        guard let pinned else { return nil }
        defer { rocksdb_pinnableslice_destroy(pinned) }
        var count = 0
        let start = rocksdb_pinnableslice_value(pinned, &count)
        return copyOfBytes(start, count)
    }

    func getIfCached(_ family: Family, _ key: [UInt8]) -> CachedLookup {
        do throws(StoreError) { try self.options.check(family) } catch { return .unknown }
        disablePerformanceCounters()
        var error: UnsafeMutablePointer<CChar>?
        let pinned = withCBytes(key) {
            rocksdb_get_pinned_cf(
                self.database, self.cachedReads, self.handles[family.index], $0, $1, &error)
        }
        if let error {
            // Usually "Result incomplete", which means that disk I/O is needed. A real error will
            // recur in the blocking read, so the text is ignored.
            rocksdb_free(error)
            return .unknown
        }
        guard let pinned else { return .absent }
        defer { rocksdb_pinnableslice_destroy(pinned) }
        var count = 0
        let start = rocksdb_pinnableslice_value(pinned, &count)
        // For any key in the range of a table that isn't open, RocksDB reports an empty value.
        return count == 0 ? .unknown : .found(copyOfBytes(start, count))
    }

    /// Reads only the indexes of the files in which the range starts or ends.
    func approximateBytes(_ family: Family, _ range: KeyRange) throws(StoreError) -> UInt64 {
        try self.options.check(family)
        guard !range.isEmpty else { return 0 }
        var sizeBytes: UInt64 = 0
        try rocksCall { error in
            withCBytes(range.start) { start, startCount in
                withCBytes(range.end ?? Self.aboveAllKeys) { end, endCount in
                    rocksdb_approximate_sizes_cf(
                        self.database, self.handles[family.index], 1, [start], [startCount], [end],
                        [endCount], &sizeBytes, error)
                }
            }
        }
        return sizeBytes
    }

    func flushFamilies() throws(StoreError) {
        try rocksCall {
            holdfast_rocksdb_flush_families(
                self.database, self.handles, self.handles.count, $0)
        }
    }

    /// Compacts all families. RocksDB saves any error and reports it at the next write.
    func compact() {
        for handle in self.handles {
            rocksdb_compact_range_cf(self.database, handle, nil, 0, nil, 0)
        }
    }

    func syncLog() throws(StoreError) { try rocksCall { rocksdb_flush_wal(self.database, 1, $0) } }

    /// Creates a checkpoint, after a flush of all families.
    ///
    /// RocksDB's own flush for a checkpoint picks the families that have data before it waits for
    /// the write in progress (facebook/rocksdb#11148, fixed in 8.1). If that write has filled one
    /// family and not yet reached another, only half of its batch is flushed. A write-ahead log
    /// supplies the rest. Without one, we flush, and tell RocksDB not to.
    func checkpoint(into directory: String) throws(StoreError) {
        if !self.options.isLogged { try self.flushFamilies() }
        let logBytesForFlush: UInt64 = self.options.isLogged ? 0 : .max
        let creator = try rocksCall { rocksdb_checkpoint_object_create(self.database, $0) }
        defer { rocksdb_checkpoint_object_destroy(creator) }
        try rocksCall { rocksdb_checkpoint_create(creator, directory, logBytesForFlush, $0) }
        try syncParent(of: directory)
    }

    func makeSnapshot() -> OpaquePointer? { rocksdb_create_snapshot(self.database) }

    func release(_ snapshot: OpaquePointer?) { rocksdb_release_snapshot(self.database, snapshot) }

    func makeIterator(_ family: Family, _ reads: OpaquePointer?) -> OpaquePointer? {
        rocksdb_create_iterator_cf(self.database, reads, self.handles[family.index])
    }
}

/// Makes the entry for `directory` durable. RocksDB syncs only its contents.
func syncParent(of directory: String) throws(StoreError) {
    try rocksCall { holdfast_rocksdb_sync_directory(parent(of: directory), $0) }
}

/// Returns the free space on the file system of `directory`, which need not exist yet.
func freeBytes(beside directory: String) throws(StoreError) -> UInt64 {
    try rocksCall { holdfast_rocksdb_free_bytes(parent(of: directory), $0) }
}

private func parent(of directory: String) -> String {
    var path = directory[...]
    while path.utf8.count > 1, path.hasByteSuffix("/") { path = path.withoutTrailingSlash }
    return path.lastByteIndex(of: "/").map { path[..<$0] + "/" } ?? "."
}

/// Calls `body` with C strings that are valid for the duration of the call.
private func withCStrings<Value, Failure: Error>(
    _ strings: [String],
    _ body: ([UnsafePointer<CChar>?]) throws(Failure) -> Value
) throws(Failure) -> Value {
    let bytes = strings.map { Array($0.utf8CString) }
    let joined = Array(bytes.joined())
    let starts = bytes.reduce(into: [0]) { $0.append(($0.last ?? 0) + $1.count) }.dropLast()
    let result: Result<Value, Failure> = joined.withUnsafeBufferPointer { buffer in
        let pointers = starts.map { start in buffer.baseAddress.map { $0 + start } }
        do throws(Failure) { return .success(try body(pointers)) } catch { return .failure(error) }
    }
    return try result.get()
}
