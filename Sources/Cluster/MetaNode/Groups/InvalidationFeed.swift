import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import Primitives
import Synchronization

/// The names that a state's entries invalidate, for the edges that follow the state.
///
/// Each state has its own feed. After a restart or a snapshot the feed begins with an empty ring,
/// and edges that followed the former one have to start again.
final class InvalidationFeed: Sendable {
    private struct State: Sendable {
        /// Nil until the state's applied index is known.
        var ring: InvalidationRing?
        /// Names are kept only once an edge follows the state.
        var isFollowed = false
    }

    private let state = Mutex(State())
    private let waiters = IndexWaiters()
    private let capacity: Int

    /// - Parameter capacity: how many names are kept.
    init(capacity: Int) { self.capacity = capacity }

    /// The state has applied this index, and nothing was fed yet.
    func begin(at index: LogIndex) {
        self.state.withLock { state in
            if state.ring == nil {
                state.ring = InvalidationRing(at: index, capacity: self.capacity)
            }
        }
        self.waiters.reached(index)
    }

    /// These entries are applied, in order, and their effects can be read.
    func take(_ applied: [(index: LogIndex, invalidations: [Invalidation])]) {
        guard let last = applied.last else { return }
        if self.state.withLock({ $0.isFollowed }) {
            let named = applied.map { ($0.index, $0.invalidations.map { NameHash($0) }) }
            self.state.withLock { state in
                for (index, names) in named { state.ring?.append(names, at: index) }
            }
        } else {
            // An edge that begins to follow meanwhile has to start again.
            self.state.withLock { $0.ring?.skip(to: last.index) }
        }
        self.waiters.reached(last.index)
    }

    /// An index that the state has applied. It may have applied more. Nil until an index is known.
    var through: LogIndex? { self.waiters.reached }

    /// The news after an index. Nil when there is none.
    func news(after index: LogIndex) -> InvalidationNews? {
        self.state.withLock { state in
            state.isFollowed = true
            return state.ring?.news(after: index)
        }
    }

    /// Waits until the state has applied `index`. False when it has not after `span`.
    func wait(
        for index: LogIndex, atMost span: Duration, on loop: any EventLoop
    ) async -> Bool {
        await self.waiters.wait(for: index, atMost: span, on: loop)
    }
}
