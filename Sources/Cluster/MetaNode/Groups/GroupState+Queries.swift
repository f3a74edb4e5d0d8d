import Catalog
import OrderedStorage
import Primitives

extension GroupState {
    /// Answers from one view of the state. Blocking.
    func answer(_ query: AnyQuery) throws(StoreError) -> CatalogAnswer {
        try CatalogView(self.store.snapshot()).answer(query)
    }

    /// Answers without blocking. Nil when the answer is not in memory, or the query scans rows.
    func answerFromCache(_ query: AnyQuery) -> CatalogAnswer? {
        guard query.rules.mayAnswerFromMemory else { return nil }
        let reader = CachedReader(store: self.store)
        do throws(StoreError) {
            let view = CatalogView(reader)
            let answer = try view.answer(query)
            if answer == .absent || answer == .noSuchBucket, let slot = query.slot {
                // The reads don't share a view of the state. The slot may have moved away after the
                // first read, which found it owned, and its rows may have been dropped since.
                guard case .owned = try view.ownership(of: slot) else { return nil }
            }
            return reader.hasMissed ? nil : answer
        } catch {
            return nil
        }
    }
}

/// Reads only from memory, and remembers whether a row was not there.
// Unchecked because `hasMissed` changes: one query makes the reader, uses it without suspending
// and drops it.
final class CachedReader: OrderedReader, @unchecked Sendable {
    private let store: any OrderedStore
    private(set) var hasMissed = false

    init(store: any OrderedStore) { self.store = store }

    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        switch self.store.getIfCached(family, key) {
        case .found(let value): return value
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
