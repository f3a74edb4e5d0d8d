import OrderedStorage
import Synchronization

/// A state's store, which notes whenever a read of it meets corrupt data.
///
/// Any reader may be the only one that ever touches a block: a query, a duty, a backup. If each had
/// to report that itself, one that didn't would fail for as long as its node led. So the store
/// does, and `ReplicaComparison` looks at every tick.
///
/// Likewise no writer has to remember the `RowCache`, since all writes pass through it here.
package final class WatchedStore: OrderedStore {
    package let base: any OrderedStore
    let cache: RowCache
    private let hasMetCorruption = Atomic(false)

    init(_ base: any OrderedStore) { (self.base, self.cache) = (base, RowCache(over: base)) }

    /// Returns a reader of the live store whose lookups use the cache. So does `getIfCached`. The
    /// store's other reads and its snapshots don't, so witnesses and backups see what is stored.
    func cachedReader() -> any OrderedReader { WatchedReader(self.cache, self) }

    /// Returns whether a read has met corrupt data since the last call.
    func takeCorruption() -> Bool { self.hasMetCorruption.exchange(false, ordering: .relaxed) }

    fileprivate func watch<Value>(
        _ read: () throws(StoreError) -> Value
    ) throws(StoreError) -> Value {
        do { return try read() } catch {
            if case .corrupt = error { self.hasMetCorruption.store(true, ordering: .relaxed) }
            throw error
        }
    }

    package func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.watch { () throws(StoreError) in try self.base.get(family, key) }
    }

    package func getDurable(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.watch { () throws(StoreError) in try self.base.getDurable(family, key) }
    }

    package func approximateBytes(_ family: Family, _ range: KeyRange) throws(StoreError) -> UInt64
    {
        try self.watch { () throws(StoreError) in try self.base.approximateBytes(family, range) }
    }

    package func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        WatchedCursor(self.base.scan(family, range), self)
    }

    package func snapshot() -> any OrderedSnapshot { WatchedReader(self.base.snapshot(), self) }

    package func getIfCached(_ family: Family, _ key: [UInt8]) -> CachedLookup {
        self.cache.getIfCached(family, key)
    }

    package func write(_ batch: WriteBatch, _ durability: WriteDurability) throws(StoreError) {
        try self.cache.write(batch, durability)
    }

    package func checkpoint(into directory: String) throws(StoreError) {
        try self.base.checkpoint(into: directory)
    }

    package func flush() throws(StoreError) { try self.base.flush() }
    package func reclaim() throws(StoreError) { try self.base.reclaim() }
    package func close() { self.base.close() }
    package func closeIfUnused() -> Bool { self.base.closeIfUnused() }
}

/// A watched view of the store. It is a snapshot only if its base is.
private final class WatchedReader: OrderedSnapshot {
    private let base: any OrderedReader
    private let store: WatchedStore

    init(_ base: any OrderedReader, _ store: WatchedStore) {
        (self.base, self.store) = (base, store)
    }

    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.store.watch { () throws(StoreError) in try self.base.get(family, key) }
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        WatchedCursor(self.base.scan(family, range), self.store)
    }
}

private final class WatchedCursor: OrderedCursor {
    private let base: any OrderedCursor
    private let store: WatchedStore

    init(_ base: any OrderedCursor, _ store: WatchedStore) {
        (self.base, self.store) = (base, store)
    }

    func next() throws(StoreError) -> KeyValue? {
        try self.store.watch { () throws(StoreError) in try self.base.next() }
    }

    func seek(_ key: [UInt8]) { self.base.seek(key) }
}
