import Catalog
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Telemetry
import Wire

/// Holds a cache node's leases, and polls the edge's feed to learn which of them have ended.
///
/// Each poll also lists the transfers in progress, which the edge revalidates, and the hits since
/// the last one, which it adds to the audit log.
final class LeaseFollower: Sendable {
    /// The result of looking for a lease.
    enum Lookup {
        case found(LeaseCache<ContentLease>.Found)
        /// The caller must ask the edge, and then call `endRequest(for:)`.
        case mustRequest
        /// Another request is asking the edge. The signal comes when that has its answer.
        case requested(OneShot<Bool>)
        case missing
    }

    private struct HitKey: Hashable, Sendable {
        let lease: LeaseToken
        let address: String
    }

    private typealias Watched = (transfer: LeaseTransfer, access: Authorization)

    private struct State {
        var cache: LeaseCache<ContentLease>
        /// The requests that are at the edge, with those that wait for their answers.
        var requests: [ReuseKey: [OneShot<Bool>]] = [:]
        var transfers: [UInt64: Watched] = [:]
        var transferCount: UInt64 = 0
        var hits = UnreportedHits<HitKey>()
        var lastResponse: Instant?
        var isStopped = false
    }

    /// An allowance for the indexes, and for each chunk of a lease with its key.
    private static let overheadBytes = 256
    /// The edge holds a poll for half a second. The rest covers a new connection's handshakes.
    private static let pollTimeout: Duration = .seconds(4)
    private static let retryPause: Duration = .milliseconds(200)
    /// How long the feed may be silent before requests fail without waiting for the edge.
    private static let maxSilence: Duration = .seconds(5)

    private let origin: OriginClient
    private let loop: any EventLoop
    private let logger: Logger
    private let unreportedHits: Counter
    private let state: Mutex<State>

    init(
        _ origin: OriginClient, capacityBytes: Int, loop: any EventLoop, registry: MetricsRegistry,
        logger: Logger
    ) {
        self.state = Mutex(State(cache: LeaseCache(capacityBytes: capacityBytes)))
        self.origin = origin
        self.loop = loop
        self.logger = logger
        self.unreportedHits = registry.counter(
            "holdfast_cache_node_unreported_hits_total",
            help: "Hits that are missing from the audit log, because too many were waiting.")
    }

    /// Whether the feed has been silent for so long that no edge can be expected to respond.
    var isCutOff: Bool { self.silence.map { $0 > Self.maxSilence } ?? true }

    /// The time since the last response to a poll, or `nil` before the first.
    var silence: Duration? { self.state.withLock { $0.lastResponse }.map { self.loop.now - $0 } }

    // MARK: Leases

    /// Looks for a lease that may serve a request, and notes the hit.
    ///
    /// - Parameter coalesces: Whether a miss shares one request to the edge with concurrent ones.
    func find(
        _ key: ReuseKey, client: String, at now: Instant, maxStaleness: Duration, coalesces: Bool,
        afterError: Bool = false
    ) -> Lookup {
        self.state.withLock { state in
            if let found = state.cache.find(
                key, client: client, at: now, maxStaleness: maxStaleness, afterError: afterError)
            {
                let hit = HitKey(lease: found.value.token, address: client)
                if !state.hits.add(1, to: hit, of: found.value.tenant) {
                    self.unreportedHits.add()
                }
                return .found(found)
            }
            guard coalesces else { return .missing }
            guard state.requests[key] != nil else {
                state.requests[key] = []
                return .mustRequest
            }
            let answered = OneShot<Bool>()
            state.requests[key]?.append(answered)
            return .requested(answered)
        }
    }

    /// Returns whether a lease would serve a request that the cluster fails to answer.
    func hasFallback(_ key: ReuseKey, client: String, at now: Instant, _ site: CacheSite) -> Bool {
        self.state.withLock {
            $0.cache.find(
                key, client: client, at: now, maxStaleness: site.maxStaleness, afterError: true)
                != nil
        }
    }

    /// Wakes the requests that have waited for the edge's answer to another.
    func endRequest(for key: ReuseKey) {
        let waiters = self.state.withLock { $0.requests.removeValue(forKey: key) }
        for waiter in waiters ?? [] { waiter.send(true) }
    }

    /// Keeps a lease if it is reusable.
    func insert(_ lease: ContentLease, for key: ReuseKey, requested: Instant) {
        guard let options = lease.reuse else { return }
        let contentBytes =
            switch lease.content {
            case .inline(let bytes): bytes.count
            case .chunks(let run, _): run.chunks.count * Self.overheadBytes
            }
        let sizeBytes = Self.overheadBytes + key.sizeBytes + lease.response.sizeBytes + contentBytes
        let key = key.detached
        self.state.withLock {
            $0.cache.insert(
                lease, id: lease.id, options, for: key, of: lease.tenant.first ?? "",
                requested: requested, sizeBytes: sizeBytes)
        }
    }

    func remove(_ id: LeaseID) { self.state.withLock { _ = $0.cache.remove(id) } }

    func removeAll() { self.state.withLock { $0.cache.removeAll() } }

    // MARK: Transfers

    /// Includes a transfer in the polls, and revokes `access` if the edge says so.
    ///
    /// - Returns: The number to pass to `unwatch`.
    func watch(_ transfer: LeaseTransfer, _ access: Authorization) -> UInt64 {
        self.state.withLock { state in
            state.transferCount += 1
            state.transfers[state.transferCount] = (transfer, access)
            return state.transferCount
        }
    }

    func unwatch(_ number: UInt64) { self.state.withLock { $0.transfers[number] = nil } }

    // MARK: The feed

    /// Polls the feed until `stop` is called.
    func start() {
        self.loop.spawn {
            while !self.state.withLock({ $0.isStopped }) {
                if await self.poll() { continue }
                if self.origin.isRemoved { self.revokeAll() }
                self.origin.recheck()
                do { try await self.loop.sleep(for: Self.retryPause) } catch { return }
            }
        }
    }

    /// Drops all leases, and stops the transfers that use them.
    private func revokeAll() {
        self.removeAll()
        let watched = self.state.withLock { $0.transfers }
        for (_, transfer) in watched.sorted(by: { $0.key < $1.key }) {
            transfer.access.revoke(.leaseEnded)
        }
    }

    /// Stops polling, and reports the last hits.
    func stop() async {
        let hasHits = self.state.withLock { state in
            state.isStopped = true
            return !state.hits.entries.isEmpty
        }
        if hasHits, !self.isCutOff { _ = await self.poll() }
    }

    /// Sends one poll and applies its response. Returns whether there was one.
    private func poll() async -> Bool {
        let (position, watched, hits) = self.state.withLock { state in
            defer { state.hits = UnreportedHits() }
            return (state.cache.position, state.transfers, state.hits.entries)
        }
        // A transfer that doesn't fit gets no confirmation, and so presents its request again.
        let active = watched.sorted { $0.key < $1.key }.prefix(FeedRequest.maxCount).map {
            (watched: $0.value, lease: $0.value.transfer.lease)
        }
        let request = FeedRequest(
            position: position,
            active: Set(active.map(\.lease.token)).sorted { $0.id.rawValue < $1.id.rawValue },
            hits: hits.map {
                .init(lease: $0.key.lease, address: $0.key.address, count: $0.value.count)
            }
            .sorted { ($0.lease.id.rawValue, $0.address) < ($1.lease.id.rawValue, $1.address) })
        let sent = self.loop.now
        guard let response = await self.send(request) else {
            self.state.withLock { state in
                for hit in request.hits {
                    let key = HitKey(lease: hit.lease, address: hit.address)
                    if state.hits.add(hit.count, to: key, of: hits[key]?.tenant ?? []) { continue }
                    self.unreportedHits.add(UInt64(hit.count))
                }
            }
            return false
        }
        let now = self.loop.now
        let confirmations = self.state.withLock { state in
            state.lastResponse = now
            state.cache.apply(response, after: position, sent: sent)
            return active.map { state.cache.confirmedTime(of: $0.lease.reuse?.groups) }
        }
        let (revoked, unknown) = (Set(response.revoked), Set(response.unknown))
        for ((watched, lease), confirmed) in zip(active, confirmations) {
            if revoked.contains(lease.id) {
                watched.access.revoke(.endedByEdge(lease.id.recordName))
            } else if unknown.contains(lease.id) {
                watched.transfer.leaseWasLost(lease.id)
            } else if let confirmed {
                // The response may have been delayed, so it vouches for no time after the poll was
                // sent.
                watched.transfer.leaseWasConfirmed(lease.id, at: min(confirmed, sent))
            }
        }
        return true
    }

    private func send(_ request: FeedRequest) async -> FeedResponse? {
        let edge = self.origin.endpoint
        do {
            return try await self.origin.call(
                CachePath.feed, request, on: self.loop, deadline: self.loop.now + Self.pollTimeout
            ) { edge != nil && self.origin.endpoint != edge }
        } catch {
            self.logger.debug("feed poll failed", ["error": "\(error)"])
            return nil
        }
    }
}
