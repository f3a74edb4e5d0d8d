// RocksStore implements `OrderedStore` on RocksDB. Start with `RocksStoreFactory` and `RocksStore`.
// `RocksDatabase` wraps the C API, `RocksTuning` explains the options, and `RocksCursor` makes a
// scan fail when RocksDB loses a read error. Only executables choose this module; the simulator
// substitutes its own store.

import CRocksDB
import OrderedStorage
import Primitives
import Synchronization

/// An `OrderedStore` on RocksDB.
///
/// A logged store syncs its write-ahead log for each `.synced` batch. A torn tail is tolerated, but
/// any other damage to the log is reported as corruption. An unlogged store flushes its families
/// atomically, so that a crash leaves a prefix of the batches.
public final class RocksStore: OrderedStore {
    private let options: StoreOptions
    private let state: Mutex<State>
    /// Whether the log may contain unsynced writes. It is never cleared, because a buffered write
    /// could come between the sync and the clearing.
    private let hasBuffered = Atomic(false)

    private struct State: Sendable {
        /// The database, or `nil` once closed. Calls copy the reference and work outside the lock.
        var database: RocksDatabase?
        /// The first write error, which all later writes throw without trying. A second sync could
        /// succeed although the first lost data ("Can Applications Recover from fsync Failures?",
        /// ATC 2020), and RocksDB asserts that it is not attempted.
        var error: StoreError?
    }

    fileprivate init(_ database: RocksDatabase) {
        self.options = database.options
        self.state = Mutex(State(database: database))
    }

    public func write(
        _ batch: WriteBatch, _ durability: WriteDurability
    ) throws(StoreError) {
        try batch.check(durability, for: self.options)
        if durability == .buffered {
            self.hasBuffered.store(true, ordering: .sequentiallyConsistent)
        }
        try self.change { (database) throws(StoreError) in
            try database.write(batch, durability)
        }
    }

    public func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.open().get(family, key)
    }

    public func getIfCached(_ family: Family, _ key: [UInt8]) -> CachedLookup {
        do throws(StoreError) { return try self.open().getIfCached(family, key) } catch {
            return .unknown
        }
    }

    public func getDurable(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        let database = try self.open()
        let value = try database.getDurable(family, key)
        // RocksDB treats everything in the log as persisted, so sync to make that true. Read first:
        // a value read after the sync could be newer than the sync.
        if self.hasBuffered.load(ordering: .sequentiallyConsistent) { try self.flush() }
        return value
    }

    public func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        do throws(StoreError) { return makeRocksCursor(try self.open(), family, range) } catch {
            return EmptyCursor(error: error)
        }
    }

    public func snapshot() -> any OrderedSnapshot {
        do throws(StoreError) { return RocksSnapshot(try self.open()) } catch {
            return ClosedSnapshot()
        }
    }

    public func approximateBytes(_ family: Family, _ range: KeyRange) throws(StoreError) -> UInt64 {
        try self.open().approximateBytes(family, range)
    }

    public func flush() throws(StoreError) {
        let isLogged = self.options.isLogged
        try self.change { (database) throws(StoreError) in
            if isLogged { try database.syncLog() } else { try database.flushFamilies() }
        }
    }

    public func reclaim() throws(StoreError) {
        try self.change { (database) throws(StoreError) in
            try database.flushFamilies()
            database.compact()
        }
    }

    public func checkpoint(into directory: String) throws(StoreError) {
        try self.openForChange().checkpoint(into: directory)
    }

    /// Closes the store, which flushes unlogged data. The files stay open until calls in progress
    /// on other threads have returned.
    public func close() {
        guard let database = self.state.withLock({ $0.database.take() }) else { return }
        let views = database.views.load(ordering: .relaxed)
        invariant(views == 0, "\(views) snapshots and cursors outlive their store")
    }

    /// Closes the store if no call, snapshot or cursor holds a reference to the database.
    public func closeIfUnused() -> Bool {
        let (isClosed, database) = self.state.withLock { state -> (Bool, RocksDatabase?) in
            guard state.database != nil else { return (true, nil) }
            guard isKnownUniquelyReferenced(&state.database) else { return (false, nil) }
            return (true, state.database.take())
        }
        // The database is released here, outside the lock.
        return withExtendedLifetime(database) { isClosed }
    }

    private func open() throws(StoreError) -> RocksDatabase {
        guard let database = self.state.withLock({ $0.database }) else { throw .usedAfterClose }
        return database
    }

    private func openForChange() throws(StoreError) -> RocksDatabase {
        if let error = self.state.withLock({ $0.error }) { throw error }
        return try self.open()
    }

    private func change(
        _ work: (RocksDatabase) throws(StoreError) -> Void
    ) throws(StoreError) {
        let database = try self.openForChange()
        do throws(StoreError) { try work(database) } catch {
            // Without a log, a full disk only delays a flush. RocksDB keeps the data in memory and
            // resumes when space is available.
            if !self.options.isLogged, case .full = error { throw error }
            self.state.withLock { $0.error = $0.error ?? error }
            throw error
        }
    }
}

/// Opens RocksDB stores that share background threads and one block cache. A process has one
/// factory.
///
/// `@unchecked Sendable`: the cache pointer is immutable, and the cache is thread-safe.
public final class RocksStoreFactory: StoreFactory, @unchecked Sendable {
    private let cache: OpaquePointer
    private let filesPerStore: Int

    /// The initial size of the cache, which determines its number of shards.
    private static let initialCacheBytes = 8 << 20

    public init(cacheBytes: Int = 16 << 20, filesPerStore: Int? = nil) {
        self.filesPerStore = filesPerStore ?? RocksTuning.openFiles
        guard let cache = rocksdb_cache_create_lru(Self.initialCacheBytes) else {
            brokenInvariant("cannot allocate the block cache")
        }
        rocksdb_cache_set_capacity(cache, cacheBytes)
        self.cache = cache
    }

    /// Open stores hold their own references to the cache.
    deinit { rocksdb_cache_destroy(self.cache) }

    /// Opens or creates the store in `directory`, whose parent must exist.
    ///
    /// - Throws: `StoreError.full` if there is too little free space to open it safely, or the
    ///   error that RocksDB reports.
    public func open(
        _ directory: String, _ options: StoreOptions
    ) throws(StoreError) -> any OrderedStore {
        try options.check()
        let free = try freeBytes(beside: directory)
        let needed = RocksTuning.of(options).openingBytes
        guard free >= needed else {
            throw .full("opening \(directory) needs \(needed) free bytes, but there are \(free)")
        }
        let database: RocksDatabase
        do {
            database = try RocksDatabase(
                directory, options, cache: self.cache, openFiles: self.filesPerStore)
        } catch { throw options.isDisposable && error.isWrongFile ? .corrupt("\(error)") : error }
        try syncParent(of: directory)
        return RocksStore(database)
    }

    /// Opens the durable data of an existing store without locking or changing its directory.
    /// Writes throw.
    public func openReadOnly(
        _ directory: String, _ options: StoreOptions
    ) throws(StoreError) -> any OrderedStore {
        try options.check()
        // A checkpoint's tables have the same cache keys as their originals. With the shared cache,
        // a block that has rotted on the disk since it was cached would seem intact.
        let own = RocksStoreFactory(cacheBytes: Self.initialCacheBytes)
        return try withExtendedLifetime(own) { () throws(StoreError) in
            RocksStore(try RocksDatabase(directory, options, cache: own.cache, isReadOnly: true))
        }
    }

    /// Like `openReadOnly`, but leaves out the batches in corrupt parts of the write-ahead log.
    /// Later batches are still applied, so the result need not be a state that the store ever had.
    public func openDamaged(
        _ directory: String, _ options: StoreOptions
    ) throws(StoreError) -> any OrderedStore {
        try options.check()
        return RocksStore(
            try RocksDatabase(
                directory, options, cache: self.cache, isReadOnly: true, skipsDamage: true))
    }
}
