import CachePolicy
import Gateway
import Primitives
import Signing

/// A cache node's reusable leases, kept valid by following its edge's feed. It does no I/O.
///
/// Leases and feed responses travel on different connections, so they arrive in any order. A lease
/// is served only if every drop since its issue is known, and its groups were confirmed recently.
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
    private var lastResponse: UInt64 = 0
    private var confirmations: [GroupID: Instant] = [:]
    private let capacityBytes: Int
    private var entries: FairCache<ReuseKey, Entry>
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
        guard let entry = self.entries.value(for: key),
            entry.options.position.epoch == self.position.epoch,
            entry.options.position.sequence >= self.floor,
            now - entry.requested < entry.options.lifetime
                + (afterError ? entry.options.staleIfError : .zero),
            let confirmed = self.confirmedTime(of: entry.options.groups),
            now - confirmed < maxStaleness
        else { return nil }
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
        if options.position.epoch == self.position.epoch {
            guard options.position.sequence >= self.tombstoneFloor, !self.tombstones.contains(id)
            else { return }
        }
        guard sizeBytes <= self.capacityBytes else { return }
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
        guard polled == self.position else { return }
        if response.position.epoch == polled.epoch, response.number < self.lastResponse {
            self.removeAll()
        }
        (self.position, self.lastResponse) = (response.position, response.number)
        if response.hasGap {
            (self.floor, self.tombstoneFloor) = (response.position.sequence, 0)
            (self.tombstones, self.tombstoneOrder) = ([], Fifo())
            self.confirmations = [:]
        }
        for id in response.dropped where !self.remove(id) { self.addTombstone(id) }
        for confirmation in response.confirmations {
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
