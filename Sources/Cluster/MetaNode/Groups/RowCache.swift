import Catalog
import OrderedStorage
import Primitives
import Synchronization

/// A write-through cache of the rows that entries, and queries on event loops, look up in a state.
///
/// **The problem.** Each entry looks up the rows that the previous one did: the clock, the command
/// stream, the slot, and a drive with its folders. A command may also look for a name twice, once
/// to resolve its path and once to check its write. Each download looks up its drive and its
/// folders, and a repeated one its file. Each lookup in RocksDB takes microseconds.
///
/// **Invariant.** Except during a `write`, a cached row is what the store has under its key, or is
/// absent from both. So the cache knows nothing of commands, terms or slots. Rows that were rolled
/// back or never committed don't reach it, and a snapshot brings a new store with a new cache.
/// During a `write`, lookups of its keys may return either value, and the `LogOverlay` hides those.
/// A query has no overlay, and must not see an entry's new file and then its old grants. So during
/// a `write`, `getIfCached` asks only the store.
///
/// **Example.** Evaluating entry 7 looks up Ada's drive, which is then cached. Applying 7 writes
/// that row, here too, and so entry 8 finds it. The audit entry that 7 writes isn't cached, since
/// nobody has looked it up.
///
/// The heads of objects aren't cached, because edges keep those.
package final class RowCache: OrderedReader {
    /// Enough for several hundred drives and files. A full cache starts over, which costs each busy
    /// row one lookup in some hundred requests, and saves keeping track of their use.
    package static let maxBytes = 1 << 20
    private static let maxValueBytes = 16 << 10
    /// What a row takes besides its bytes: two oversized allocations, and its part of the table.
    private static let overheadBytes = 320

    private struct Row {
        let family: Int
        let key: [UInt8]
        /// `nil` if the store has no such row.
        let value: [UInt8]?

        var sizeBytes: Int { self.key.count + (self.value?.count ?? 0) + RowCache.overheadBytes }
    }

    private struct State {
        /// The rows by a hash of their keys, since Swift hashes an array byte by byte. Two keys
        /// with the same hash displace each other.
        var rows: [UInt64: Row] = [:]
        var sizeBytes = 0
        var limitBytes = RowCache.maxBytes
        /// The number of writes that have ended.
        var writeCount: UInt64 = 0
        var isWriting = false

        func row(_ family: Int, _ key: [UInt8], _ hash: UInt64) -> Row? {
            self.rows[hash].flatMap { $0.family == family && $0.key == key ? $0 : nil }
        }

        mutating func set(_ row: Row, _ hash: UInt64) {
            guard (row.value?.count ?? 0) <= RowCache.maxValueBytes else {
                self.sizeBytes -= self.rows.removeValue(forKey: hash)?.sizeBytes ?? 0
                return
            }
            let old = self.rows.updateValue(row, forKey: hash)
            self.sizeBytes += row.sizeBytes - (old?.sizeBytes ?? 0)
            guard self.sizeBytes > self.limitBytes else { return }
            self.rows.removeAll(keepingCapacity: true)
            self.sizeBytes = 0
        }

        mutating func follow(_ change: WriteBatch.Change) {
            guard RowCache.covers(change.family) else { return }
            let row: Row
            let family = change.family.index
            switch change {
            case .put(_, let key, let value): row = Row(family: family, key: key, value: value)
            case .delete(_, let key): row = Row(family: family, key: key, value: nil)
            // Only rare commands delete ranges, such as those that move slots.
            case .deleteRange: return self.removeAll()
            }
            let hash = RowCache.hash(of: row.key, in: family)
            if self.row(family, row.key, hash) != nil { self.set(row, hash) }
        }

        mutating func removeAll() { (self.rows, self.sizeBytes) = ([:], 0) }
    }

    private let store: any OrderedStore
    private let state = Mutex(State())

    /// - Parameter store: A store that is written only through this cache from now on.
    package init(over store: any OrderedStore) { self.store = store }

    package var sizeBytes: Int { self.state.withLock { $0.sizeBytes } }

    /// Keeps the cache within its share of the node's memory, and always within `maxBytes`.
    package func limit(toBytes share: Int) {
        self.state.withLock { state in
            let limitBytes = min(share, Self.maxBytes)
            if limitBytes < state.limitBytes { state.removeAll() }
            state.limitBytes = limitBytes
        }
    }

    package func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        guard Self.covers(family) else { return try self.store.get(family, key) }
        let hash = Self.hash(of: key, in: family.index)
        let (known, writeCount) = self.state.withLock {
            ($0.row(family.index, key, hash), $0.writeCount)
        }
        if let known { return known.value }
        let value = try self.store.get(family, key)
        self.keep(Row(family: family.index, key: key, value: value), hash, readAfter: writeCount)
        return value
    }

    /// Looks a row up without blocking. Successive lookups never go back to before a write.
    package func getIfCached(_ family: Family, _ key: [UInt8]) -> CachedLookup {
        guard Self.covers(family) else { return self.store.getIfCached(family, key) }
        let hash = Self.hash(of: key, in: family.index)
        let (known, writeCount) = self.state.withLock {
            ($0.isWriting ? nil : $0.row(family.index, key, hash), $0.writeCount)
        }
        if let known { return known.value.map { .found($0) } ?? .absent }
        let found = self.store.getIfCached(family, key)
        let value: [UInt8]?
        switch found {
        case .found(let bytes): value = bytes
        case .absent: value = nil
        case .unknown: return found
        }
        self.keep(Row(family: family.index, key: key, value: value), hash, readAfter: writeCount)
        return found
    }

    private func keep(_ row: Row, _ hash: UInt64, readAfter writeCount: UInt64) {
        self.state.withLock { state in
            // A write that has ended meanwhile may have replaced the value, and found no row here
            // to update. One that ends later will find this row.
            if state.writeCount == writeCount { state.set(row, hash) }
        }
    }

    package func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        self.store.scan(family, range)
    }

    /// Writes to the store, and then updates the cached rows. Only one write may run at a time.
    package func write(_ batch: WriteBatch, _ durability: WriteDurability) throws(StoreError) {
        self.state.withLock { $0.isWriting = true }
        var failure: StoreError?
        do throws(StoreError) { try self.store.write(batch, durability) } catch { failure = error }
        self.state.withLock { [failure] state in
            (state.writeCount, state.isWriting) = (state.writeCount + 1, false)
            // After a failure, the store may or may not have the batch.
            guard failure == nil else { return state.removeAll() }
            for change in batch.changes { state.follow(change) }
        }
        if let failure { throw failure }
    }

    /// Frees the memory. Lookups that are in progress add nothing afterwards.
    func removeAll() {
        self.state.withLock { state in
            state.writeCount += 1
            state.removeAll()
        }
    }

    private static func covers(_ family: Family) -> Bool {
        family.index != CatalogFamilies.heads.index
    }

    private static func hash(of key: [UInt8], in family: Int) -> UInt64 {
        var hash = RunningHash(from: UInt64(family))
        hash.absorb(key)
        return hash.value
    }
}
