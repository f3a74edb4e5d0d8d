import Catalog
import OrderedStorage

extension GroupState {
    /// Answers a query from a snapshot of the state. Blocking.
    func answer(_ query: AnyQuery) throws(StoreError) -> CatalogAnswer {
        try CatalogView(self.store.snapshot()).answer(query)
    }

    /// Answers a query without blocking. Returns `nil` if it scans rows or misses the cache.
    ///
    /// It runs on an event loop, so it also returns `nil` if there is much to decode. A bucket's
    /// row with the most rules takes 8 ms.
    func answerFromCache(_ query: AnyQuery, costs: CostProbe? = nil) -> CatalogAnswer? {
        guard query.rules.mayAnswerFromMemory else { return nil }
        let reader = CachedReader(store: self.store, maxBytes: 32 << 10)
        do throws(StoreError) {
            var view = CatalogView(reader)
            view.maxBucketBytes = 4 << 10
            let answer = try view.answer(query)
            if answer == .absent || answer == .noSuchBucket, let slot = query.slot {
                // These reads share no snapshot. The slot may have moved, and its rows may have
                // been dropped, after the first read found it owned.
                guard case .owned = try view.ownership(of: slot) else { return nil }
            }
            if reader.hasMissed { return nil }
            costs?.answered(query, rows: reader.rowsRead)
            return answer
        } catch {
            return nil
        }
    }
}

extension OrderedStore {
    /// Reads every pair of a state, so that the store verifies all of its blocks. Blocking.
    ///
    /// - Returns: What is corrupt, if anything is.
    func findCorruption() throws(StoreError) -> String? {
        do throws(StoreError) {
            for family in CatalogFamilies.all {
                let cursor = self.scan(family, .all)
                while try cursor.next() != nil {}
            }
            return nil
        } catch {
            guard case .corrupt(let reason) = error else { throw error }
            return reason
        }
    }
}

/// Reads only from memory, and records any cache miss.
// Unchecked because it is mutable. One query owns the reader and never suspends.
final class CachedReader: OrderedReader, @unchecked Sendable {
    private let store: any OrderedStore
    private(set) var hasMissed = false
    /// A longer query would hold up the event loop, so it must take its turn in the pool.
    private static let maxRows = 256
    private(set) var rowsRead = 0
    private var bytesLeft: Int

    init(store: any OrderedStore, maxBytes: Int) {
        self.store = store
        self.bytesLeft = maxBytes
    }

    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        self.rowsRead += 1
        guard self.rowsRead <= Self.maxRows else { throw .aborted }
        switch self.store.getIfCached(family, key) {
        case .found(let value):
            self.bytesLeft -= value.count
            guard self.bytesLeft >= 0 else { throw .aborted }
            return value
        case .absent: return nil
        case .unknown:
            self.hasMissed = true
            return nil
        }
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        self.hasMissed = true
        return EmptyCursor()
    }

    private final class EmptyCursor: OrderedCursor {
        func next() throws(StoreError) -> KeyValue? { nil }
        func seek(_ key: [UInt8]) {}
    }
}
