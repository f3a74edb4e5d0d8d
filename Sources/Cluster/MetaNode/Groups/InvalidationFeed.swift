import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import Primitives
import Synchronization

/// The names that a state's entries invalidate, for the edges that follow it.
///
/// After a restart or a snapshot the feed starts empty, and its followers must reset their caches.
final class InvalidationFeed: Sendable {
    private struct State: Sendable {
        /// `nil` until the state's applied index is known.
        var ring: InvalidationRing?
        /// Names are recorded only once an edge follows the feed.
        var isFollowed = false
    }

    private let state = Mutex(State())
    private let waiters = IndexWaiters()
    private let capacity: Int

    /// - Parameter capacity: The number of names to keep.
    init(capacity: Int) { self.capacity = capacity }

    /// Starts the feed at the applied index, unless it has started already.
    func begin(at index: LogIndex) {
        self.state.withLock { state in
            if state.ring == nil {
                state.ring = InvalidationRing(at: index, capacity: self.capacity)
            }
        }
        self.waiters.reached(index)
    }

    /// Appends entries that have been applied and are visible to reads.
    func take(_ applied: [(index: LogIndex, invalidations: [Invalidation])]) {
        guard let last = applied.last else { return }
        if self.state.withLock({ $0.isFollowed }) {
            let named = applied.map { ($0.index, $0.invalidations.map { NameHash($0) }) }
            self.state.withLock { state in
                for (index, names) in named { state.ring?.append(names, at: index) }
            }
        } else {
            // An edge that starts following meanwhile gets a reset.
            self.state.withLock { $0.ring?.skip(to: last.index) }
        }
        self.waiters.reached(last.index)
    }

    /// A lower bound of the applied index, or `nil` before `begin`.
    var through: LogIndex? { self.waiters.reached }

    /// Returns the invalidations after an index, or `nil` if nothing later was applied.
    func invalidations(after index: LogIndex) -> InvalidationUpdate? {
        self.state.withLock { state in
            state.isFollowed = true
            return state.ring?.invalidations(after: index)
        }
    }

    /// Waits until `index` is applied. Returns `false` on timeout.
    func wait(
        for index: LogIndex, atMost span: Duration, on loop: any EventLoop
    ) async -> Bool {
        await self.waiters.wait(for: index, atMost: span, on: loop)
    }
}
