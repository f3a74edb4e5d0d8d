import Gateway
import IORuntime
import Primitives

/// The hits that await the next poll. One tenant's can't crowd out those of others.
package struct UnreportedHits<Key: Hashable & Sendable>: Sendable {
    package private(set) var entries: [Key: (tenant: [String], count: UInt32)] = [:]
    private var shares = FairQueue(
        capacity: FeedRequest.maxCount * 3 / 4, reserve: FeedRequest.maxCount / 4, maxWaiting: 0)

    package init() {}

    /// Returns `false` if the hits are dropped, because their tenant has used up its share.
    package mutating func add(_ count: UInt32, to key: Key, of tenant: [String]) -> Bool {
        guard self.entries[key] != nil || self.shares.admit(Tenant(path: tenant)) else {
            return false
        }
        self.entries[key, default: (tenant, 0)].count &+= count
        return true
    }
}
