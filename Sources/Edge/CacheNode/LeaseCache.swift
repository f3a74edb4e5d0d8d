import CachePolicy
import Gateway
import Primitives
import Signing

/// A cache node's reusable leases, kept valid by following its edge's feed. It does no I/O.
///
/// The *feed* is the list of this node's leases that the edge has *dropped*, because their file or
/// its access has changed. A *position* in it is an epoch, which differs for each edge and each
/// restart, and a sequence, which counts the drops. A lease carries the position at which it was
/// issued, so its own drop comes later. Each response to a poll also *confirms* groups: it says up
/// to which time their changes are in the feed.
///
/// Leases and feed responses travel on different connections, so they arrive in any order, or not
/// at all. A node that missed a drop would serve a revoked link for up to a day. The invariant is
/// that a lease is served only if every drop since its issue is known, and its groups were
/// confirmed recently. Each way to miss a drop has its remedy:
///
/// - The drop arrives before its lease. A *tombstone* remembers it, and `insert` refuses the lease.
/// - That tombstone was discarded to bound memory. `tombstoneFloor` refuses all older leases.
/// - The edge reports a *gap*: it can't list the drops since the node's position, because it is
///   another edge, has restarted, or the node is too far behind. The epoch and `floor` then rule
///   out the leases from before.
/// - The edge is unreachable, or cut off from a group. The confirmations grow old.
///
/// For example, the edge issues lease 71 for ada's link at sequence 40, and that response is
/// delayed. Ada revokes the link, and a poll brings the drop of 71 at sequence 41. There is no such
/// lease yet, so 71 gets a tombstone. When the lease arrives, it isn't stored, and the next request
/// goes to the edge, which refuses it.
///
/// Forgetting a lease is always safe: it costs one request to the edge.
package struct LeaseCache<Value: Sendable>: Sendable {
    /// A lease that may serve a request.
    package struct Found: Sendable {
        package let value: Value
        /// When the request for the lease was sent.
        package let requested: Instant
        /// The lease reflects all changes that were acknowledged before this time.
        package let confirmed: Instant
    }

    private struct Entry: Sendable {
        let id: LeaseID
        let value: Value
        let options: ContentLease.Reuse
        let requested: Instant
    }

    /// The position through which the feed has been applied.
    package private(set) var position = FeedPosition()
    /// The sequence of the last gap. Leases from before it may have been dropped unnoticed.
    private var floor: UInt64 = 0
    /// The number of the last response. Within an epoch, the edge counts them upwards.
    private var lastResponse: UInt64 = 0
    /// The time on this node's clock, by group, before which all its changes are in the feed.
    private var confirmations: [GroupID: Instant] = [:]
    private let capacityBytes: Int
    private var entries: FairCache<ReuseKey, Entry>
    /// The key of each entry, by its lease, since the feed names only leases.
    private var keys: [LeaseID: ReuseKey] = [:]

    /// The drops that found no lease, which may still be on its way.
    private var tombstones: Set<LeaseID> = []
    private var tombstoneOrder = Fifo<(id: LeaseID, sequence: UInt64)>()
    /// The sequence after which no tombstone has been discarded.
    private var tombstoneFloor: UInt64 = 0
    private let maxTombstones: Int

    package init(capacityBytes: Int, maxTombstones: Int = 16_384) {
        self.capacityBytes = capacityBytes
        self.entries = FairCache(capacityBytes: capacityBytes)
        self.maxTombstones = maxTombstones
    }

    package var count: Int { self.keys.count }

    // MARK: Leases

    /// Returns the lease for a request, if it may be reused now.
    ///
    /// - Parameters:
    ///   - client: The client's IP address.
    ///   - afterError: Whether the cluster has failed to answer, so that `stale-if-error` applies.
    package mutating func find(
        _ key: ReuseKey, client: String, at now: Instant, maxStaleness: Duration,
        afterError: Bool = false
    ) -> Found? {
        // A gap removes no entries, so the epoch and the floor are tested here. The lifetime counts
        // from the request, so that a delayed response doesn't extend it.
        guard let entry = self.entries.value(for: key),
            entry.options.position.epoch == self.position.epoch,
            entry.options.position.sequence >= self.floor,
            now - entry.requested < entry.options.lifetime
                + (afterError ? entry.options.staleIfError : .zero),
            let confirmed = self.confirmedTime(of: entry.options.groups),
            now - confirmed < maxStaleness
        else { return nil }
        // The client's address isn't in the key. Without this test, a URL that is limited to one
        // network would work for everyone once it was cached.
        if let network = entry.options.network, IPAddress(client).map(network.contains) != true {
            return nil
        }
        return Found(value: entry.value, requested: entry.requested, confirmed: confirmed)
    }

    /// Stores a lease, unless its drop may have arrived before it.
    ///
    /// A lease from another epoch is stored too. The gap with which that epoch begins decides
    /// whether it is valid. If the cache is full, the tenant that holds the most loses a lease.
    package mutating func insert(
        _ value: Value, id: LeaseID, _ options: ContentLease.Reuse, for key: ReuseKey,
        of tenant: String, requested: Instant, sizeBytes: Int
    ) {
        // Sequences of different epochs can't be compared.
        if options.position.epoch == self.position.epoch {
            guard options.position.sequence >= self.tombstoneFloor, !self.tombstones.contains(id)
            else { return }
        }
        guard sizeBytes <= self.capacityBytes else { return }
        // Forget the replaced lease's ID, or its drop would remove the new lease.
        if let old = self.entries.remove(key) { self.keys[old.id] = nil }
        let evicted = self.entries.insert(
            Entry(id: id, value: value, options: options, requested: requested), for: key,
            sizeBytes: sizeBytes, of: tenant, at: requested)
        for old in evicted { self.keys[old.id] = nil }
        self.keys[id] = key
    }

    /// Removes a lease, and returns whether it was there.
    @discardableResult
    package mutating func remove(_ id: LeaseID) -> Bool {
        guard let key = self.keys.removeValue(forKey: id) else { return false }
        self.entries.remove(key)
        return true
    }

    package mutating func removeAll() {
        self.entries = FairCache(capacityBytes: self.capacityBytes)
        self.keys = [:]
    }

    // MARK: The feed

    /// Applies the response to a poll, unless another response has been applied since.
    ///
    /// - Parameters:
    ///   - polled: The position that the poll named.
    ///   - sent: When the poll was sent.
    package mutating func apply(_ response: FeedResponse, after polled: FeedPosition, sent: Instant)
    {
        // A response lists the drops after `polled`. Applied at another position, it could skip
        // drops, or move the position back.
        guard polled == self.position else { return }
        // If the count falls, the edge has resumed from a memory snapshot of its machine. It has
        // forgotten the leases that it issued since, and will never drop them.
        if response.position.epoch == polled.epoch, response.number < self.lastResponse {
            self.removeAll()
        }
        (self.position, self.lastResponse) = (response.position, response.number)
        if response.hasGap {
            // The floor covers all that the tombstones did. The confirmations were about a feed
            // that this node no longer has in full.
            (self.floor, self.tombstoneFloor) = (response.position.sequence, 0)
            (self.tombstones, self.tombstoneOrder) = ([], Fifo())
            self.confirmations = [:]
        }
        for id in response.dropped where !self.remove(id) { self.addTombstone(id) }
        for confirmation in response.confirmations {
            // The offset counts from the poll's arrival at the edge, which was after `sent`. So
            // this errs on the early side, and needs no agreement between the clocks.
            let time = sent + confirmation.offset
            self.confirmations[confirmation.group] =
                max(self.confirmations[confirmation.group] ?? time, time)
        }
    }

    private mutating func addTombstone(_ id: LeaseID) {
        guard self.tombstones.insert(id).inserted else { return }
        self.tombstoneOrder.append((id, self.position.sequence))
        guard self.tombstones.count > self.maxTombstones,
            let oldest = self.tombstoneOrder.popFirst()
        else { return }
        self.tombstones.remove(oldest.id)
        // The discarded drop was at this sequence or before, so its lease was issued below it.
        self.tombstoneFloor = oldest.sequence
    }

    /// Returns the time through which the feed is complete for all of the groups, or `nil` if one
    /// of them was never confirmed.
    ///
    /// - Parameter groups: The groups, or `nil` for all that are known.
    package func confirmedTime(of groups: [GroupID]?) -> Instant? {
        guard let groups else { return self.confirmations.values.min() }
        var earliest: Instant?
        for group in groups {
            guard let time = self.confirmations[group] else { return nil }
            earliest = min(earliest ?? time, time)
        }
        return earliest
    }
}
