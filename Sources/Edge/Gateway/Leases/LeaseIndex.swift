import CachePolicy
import IORuntime
import Primitives

/// An edge's leases, by their keys and by the invalidations that drop them. It does no I/O.
///
/// A lease is *dropped* when it may serve no new requests. A reusable lease is *watched* until
/// then, under its *targets*: the invalidations that drop it. A cache node learns of its drops by
/// polling its *feed*. If the edge can't list all that the node has missed, it reports a *gap*.
package struct LeaseIndex: Sendable {
    enum Key: Hashable, Sendable {
        /// A lease for the edge's own clients.
        case request(ReuseKey)
        /// A lease of a cache node. It can't be found without its secret.
        case token(LeaseToken, NodeID)
    }

    /// The drops that a cache node hasn't acknowledged.
    private struct Feed: Sendable {
        var sequence: UInt64 = 0
        var responses: UInt64 = 0
        /// The last drops, which end at `sequence`.
        var dropped: [LeaseID] = []
    }

    /// A cache node that is further behind gets a gap.
    static let maxPendingDrops = 16_384

    let epoch: UInt64
    private var leases: FairCache<Key, IssuedLease>
    /// The reusable leases under each of their targets, by their numbers.
    private var watched: [InvalidationTarget: [UInt64: IssuedLease]] = [:]
    private var history = InvalidationTimes()
    private var feeds: [NodeID: Feed] = [:]
    /// The nodes whose feeds have grown, for the caller to take.
    var changedFeeds: Set<NodeID> = []

    package init(capacityBytes: Int, epoch: UInt64) {
        self.leases = FairCache(capacityBytes: capacityBytes)
        self.epoch = epoch
    }

    mutating func find(_ key: Key) -> IssuedLease? { self.leases.value(for: key) }

    /// Adds a lease, and drops those that it replaces or evicts.
    mutating func insert(_ lease: IssuedLease) {
        if let old = self.leases.remove(lease.key) { self.drop(old) }
        let evicted = self.leases.insert(
            lease, for: lease.key, sizeBytes: lease.sizeBytes, of: lease.tenant.name,
            at: lease.issued)
        for old in evicted { self.drop(old) }
        for target in lease.options?.targets ?? [] {
            self.watched[target, default: [:]][lease.number] = lease
        }
    }

    /// Returns whether a lease is reusable and hasn't been dropped.
    func isWatched(_ lease: IssuedLease) -> Bool {
        lease.options?.targets.first.flatMap { self.watched[$0]?[lease.number] } != nil
    }

    /// Ends the reuse of a lease. That of a cache node remains for its transfers in progress.
    mutating func drop(_ lease: IssuedLease) {
        guard self.isWatched(lease) else { return }
        for target in lease.options?.targets ?? [] {
            self.watched[target]?[lease.number] = nil
            if self.watched[target]?.isEmpty == true { self.watched[target] = nil }
        }
        switch lease.key {
        case .request: self.leases.remove(lease.key)
        case .token(let token, let node): self.appendDrop(token.id, to: node)
        }
    }

    // MARK: Invalidations

    /// Drops the leases under a target, and remembers the time for those that are being issued.
    package mutating func invalidate(_ target: InvalidationTarget, at now: Instant) {
        self.history.record(target, at: now)
        // Sorting keeps the order of the feeds independent of the dictionary's, so that simulations
        // are repeatable.
        guard let leases = self.watched[target]?.values.sorted(by: { $0.number < $1.number }) else {
            return
        }
        for lease in leases { self.drop(lease) }
    }

    /// Returns whether any of the targets may have been invalidated at or after a time.
    package func wasInvalidated(_ targets: [InvalidationTarget], since start: Instant) -> Bool {
        targets.contains { self.history.contains($0, since: start) }
    }

    // MARK: Feeds

    /// Appends a lease to a cache node's feed.
    mutating func appendDrop(_ id: LeaseID, to node: NodeID) {
        if self.feeds[node]?.dropped.count == Self.maxPendingDrops {
            self.feeds[node]?.dropped = []
        }
        self.feeds[node, default: Feed()].sequence += 1
        self.feeds[node]?.dropped.append(id)
        self.changedFeeds.insert(node)
    }

    func position(of node: NodeID) -> FeedPosition {
        FeedPosition(epoch: self.epoch, sequence: self.feeds[node]?.sequence ?? 0)
    }

    /// Returns the drops after a position, and forgets those before it.
    mutating func feed(of node: NodeID, after known: FeedPosition) -> FeedResponse {
        var response = FeedResponse(position: self.position(of: node))
        self.feeds[node, default: Feed()].responses += 1
        response.number = self.feeds[node]?.responses ?? 0
        let pending = self.feeds[node]?.dropped ?? []
        let (count, isAhead) = response.position.sequence.subtractingReportingOverflow(
            known.sequence)
        response.hasGap = known.epoch != self.epoch || isAhead || count > UInt64(pending.count)
        guard !response.hasGap else { return response }
        response.dropped = Array(pending.suffix(Int(count)))
        self.feeds[node]?.dropped = response.dropped
        return response
    }
}
