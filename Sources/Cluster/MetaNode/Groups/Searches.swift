import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Synchronization

/// Answers a node's searches from its `SearchCache`, one at a time, on a thread of their own.
final class Searches: Sendable {
    /// With more, the last would wait longer than its caller does.
    private static let maxQueued = 8

    private let cache: Mutex<SearchCache>
    private let queued = Atomic(0)

    init(cacheBytes: Int) { self.cache = Mutex(SearchCache(capacityBytes: cacheBytes)) }

    /// Returns `nil` if too many searches are waiting.
    func answer(
        _ query: SearchQuery, from state: GroupState, in environment: any Environment
    ) async throws(StoreError) -> CatalogAnswer? {
        defer { self.queued.subtract(1, ordering: .relaxed) }
        guard self.queued.add(1, ordering: .relaxed).newValue <= Self.maxQueued else { return nil }
        return try await environment.blocking(.search) { () throws(StoreError) in
            // The snapshot is taken under the lock, so that no index is newer than it.
            try self.cache.withLock { (cache) throws(StoreError) in
                try CatalogView(state.store.snapshot()).answer(query, using: &cache)
            }
        }
    }
}
