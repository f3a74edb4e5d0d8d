import CachePolicy
import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Signing
import Synchronization
import Telemetry
import Wire

/// Issues an edge's leases, and drops them when the groups invalidate what they depend on.
///
/// A cache node gets a lease in place of a download. The edge reuses leases for its own clients
/// too, so that a hot URL or a session's hot file skips its API. Either way, a response is repeated
/// for up to a day without authorizing the request again. So one missed change would keep serving a
/// revoked link or a replaced file.
///
/// Each group streams *invalidations* to the edge: hashes that name what a log entry has changed. A
/// lease's *targets* are the hashes in its basis, and its groups as a whole, which are invalidated
/// when a stream is reset or a slot moves. A group is *confirmed* as of a time once its stream has
/// delivered every change that was acknowledged before then.
///
/// The invariant is that a lease is reused only if no target was invalidated since it was read, and
/// the edge would know if one had been. There are four cases:
///
/// 1. The invalidation arrives after the lease is added. `heard` drops the lease.
/// 2. It arrives between the read and the lease, and finds nothing to drop. The index remembers its
///    time, and `add` doesn't let the lease be reused.
/// 3. It doesn't arrive, because the edge is cut off. The confirmations grow old, and `find` stops
///    returning the lease: after 1 s in a drive, and by default after 5 s in a bucket.
/// 4. There is none, because the URL merely expires. `find` checks the clocks.
///
/// For example, a request reads ada's share link at 0 ms. She revokes the link, and the
/// invalidation arrives at 20 ms. At 30 ms the request calls `add`, which finds an invalidation
/// later than the read. This request is served, since it began before the revocation, but the next
/// one goes to the API and is refused. Had the invalidation arrived at 40 ms, it would have dropped
/// the lease.
///
/// Dropping a lease ends only its reuse. Downloads in progress repeat the request's checks, and
/// stop when those fail. `ops/design/cdn.md` has the whole design.
package final class LeaseTable: Sendable {
    struct State: Sendable {
        var index: LeaseIndex
        /// Wake the cache nodes' polls. They wait for sequences instead of log indexes.
        var polls: [NodeID: IndexWaiters] = [:]
        /// When a cache node was last heard from, and since when there has been no long pause.
        var contact: (first: Instant, last: Instant)?
        /// The path for which a cache node got a small file's chunk, by node and chunk. Both are
        /// hashes, and each entry has size 1.
        var attached = SieveCache<UInt64, UInt64>(capacityBytes: 1 << 16)
        /// When a request with a `SessionKey` last went to its API. Each entry has size 1.
        var lastSeen = SieveCache<UInt64, Instant>(capacityBytes: 1 << 14)
    }

    /// A lease that may serve a request of one of the edge's own clients.
    package struct Hit: Sendable {
        let lease: IssuedLease
        package let use: LeaseUse
        package let tenant: Tenant
        /// Whether the edge must first catch up with the lease's groups.
        let needsReadIndex: Bool

        /// See `IssuedLease.session`.
        package var session: UInt64? { self.lease.session }
        /// See `APIExchange.user`.
        package var user: String? { self.lease.user }
        package var response: ReadyResponse { self.lease.response }
        package var content: ReadableContent { self.lease.content }
    }

    /// The lifetime of a lease whose URL and object don't limit it.
    static let maxLifetime: Duration = .seconds(86_400)
    /// How recently the groups must have been confirmed for the edge itself to reuse a lease in a
    /// drive, where a revocation is promised to take effect within a second (P2). Otherwise the API
    /// decides, by its rules for outages.
    private static let maxStaleness: Duration = .seconds(1)

    let access: ObjectAccess
    let headCache: HeadCache
    let denials: DenialLog
    let state: Mutex<State>
    /// Hides the names of tenants from cache nodes.
    private let pseudonymKey: [UInt8]
    private let count = Atomic<UInt64>(0)
    private let issued: Counter
    private let hits: Counter

    package init(
        _ access: ObjectAccess, capacityBytes: Int, denials: DenialLog,
        registry: MetricsRegistry
    ) {
        self.pseudonymKey = access.environment.randomBytes(16)
        self.access = access
        self.denials = denials
        self.headCache = access.headCache
        // The epoch tells cache nodes that this is another table, which knows none of their leases.
        // It is never 0, which is that of a node that hasn't polled yet.
        let epoch = access.environment.randomNumber() | 1
        self.state = Mutex(State(index: LeaseIndex(capacityBytes: capacityBytes, epoch: epoch)))
        self.issued = registry.counter(
            "holdfast_edge_leases_issued_total", help: "Leases issued to cache nodes.")
        self.hits = registry.counter(
            "holdfast_edge_lease_hits_total",
            help: "Requests that the edge served from a ready response, without their API.")
        self.headCache.watch { [weak self] update, group in self?.heard(update, of: group) }
    }

    // MARK: Requests

    /// Serves a GET or HEAD of one of the edge's own clients from a lease, if there is a valid one.
    ///
    /// - Returns: Whether it has responded.
    /// - Throws: What `ReadyResponse.serve` throws.
    package func reuse(for exchange: APIExchange) async throws -> Bool {
        guard let key = exchange.requestClass.leaseKey, exchange.cacheNode == nil,
            let hit = self.find(key, for: exchange.request, at: exchange.loop.now),
            exchange.cacheForRedirect == nil
        else { return false }
        if !self.isCurrent(hit) {
            // All but signed URLs must see every acknowledged change, even one of a moment ago. So
            // wait for the streams to deliver those, and see if the lease survives.
            for group in hit.lease.options?.groups ?? [] {
                guard await self.headCache.catchUp(with: group, on: exchange.loop) else {
                    return false
                }
            }
            guard self.state.withLock({ $0.index.isWatched(hit.lease) }) else { return false }
        }
        self.record(hit, client: exchange.clientAddress, on: exchange.loop)
        try await self.serve(hit, to: exchange)
        return true
    }

    /// Returns a request's lease, if it is valid now.
    package func find(_ reuseKey: ReuseKey, for request: HTTPRequest, at now: Instant) -> Hit? {
        let key = LeaseIndex.Key.request(reuseKey)
        guard let lease = self.state.withLock({ $0.index.find(key) }), let options = lease.options,
            let confirmed = self.headCache.confirmedTime(of: options.groups)
        else { return nil }
        let use = LeaseUse(.reused, age: now - lease.issued, staleness: now - confirmed)
        // A bucket's lease is used for longer in an outage than a drive's. Hits let the API's
        // caches go cold, so falling back on the API would make a bucket's hottest URLs wait.
        guard use.age < options.lifetime, use.staleness < self.headCache.boundedAge,
            options.isInBucket || use.staleness < Self.maxStaleness,
            self.allows(request, options.limits)
        else { return nil }
        return Hit(
            lease: lease, use: use, tenant: lease.tenant.at(request.clientAddress),
            needsReadIndex: options.needsReadIndex)
    }

    /// Returns whether a hit may be served without waiting for its groups.
    package func isCurrent(_ hit: Hit) -> Bool {
        guard hit.needsReadIndex else { return true }
        // The order matters: the stream may have dropped the lease since it was found.
        return hit.lease.options?.groups.allSatisfy(self.headCache.isCaughtUp) == true
            && self.state.withLock { $0.index.isWatched(hit.lease) }
    }

    /// Counts a hit that is being served, also in the audit log.
    package func record(_ hit: Hit, client: String, on loop: any EventLoop) {
        self.hits.add()
        hit.lease.audit?(client, 1, loop)
    }

    /// Serves a hit under its lease's checks. It throws what `ReadyResponse.serve` throws.
    package func serve(_ hit: Hit, to exchange: APIExchange) async throws {
        let lease = hit.lease
        exchange.user = lease.user
        TenantContext.current.identify(as: hit.tenant)
        // No API has run, so the request has no checks of its own. Without the lease's, a long
        // download would continue after its access was revoked.
        exchange.authorization.adoptChecks(of: lease.access)
        let reader = ObjectReader(
            head: lease.response.head, content: lease.content, slices: self.access.slices,
            loop: exchange.loop)
        try await lease.response.serve(reader, to: exchange, as: hit.use)
    }

    /// Checks what differs between requests with the same key: the time, the client's address, and
    /// whether the client refuses a cached response. A wrong clock can't judge an expiry.
    private func allows(_ request: HTTPRequest, _ limits: Authorization.Limits) -> Bool {
        if let until = limits.expires {
            guard self.access.metadata.cluster.clock.isSynchronized,
                self.access.environment.wallClock < until
            else { return false }
        }
        if let network = limits.network {
            guard request.knownAddress.map(network.contains) == true else { return false }
        }
        return request.head.headers.text("cache-control").map(CacheControl.demandsValidation)
            != true
    }

    // MARK: Issuing

    /// Returns a basis for the request's lookups, or `nil` if no other request may get its response
    /// anyway, because its `ReuseKey` lacks something that can influence it.
    package func makeBasis(for exchange: APIExchange) -> Basis? {
        let (head, credential) = (exchange.head, exchange.requestClass.credential)
        if let key = exchange.requestClass.sessionKey {
            // A leader of release 0.3.0 invalidates nothing when two-factor authentication is
            // removed. The lease would then outlast that revocation by more than a second (P2).
            guard self.access.metadata.cluster.isKnownToHave(.release04) else { return nil }
            // Most files are downloaded once, and a lease would only cost them time.
            let now = exchange.loop.now
            let last = self.state.withLock { state in
                defer { state.lastSeen.insert(now, for: key.digest, sizeBytes: 1) }
                return state.lastSeen.peek(key.digest)
            }
            guard let last, now - last < SessionKey.lifetime * 2 else { return nil }
            return Basis(at: now, history: self.hasChanged, isBrief: true)
        }
        guard exchange.requestClass.reuseKey != nil, head.method == .get else { return nil }
        // At an edge, presigned reads stay linearizable. A cache node builds its own key, for the
        // credential that it sees. If it takes a bucket's folder `s` for a share link, that key
        // lacks the cookies, and it would serve the lease to clients without them.
        let named = head.headers.first(named: CacheHeader.credential) ?? []
        let isKeyed =
            exchange.cacheNode == nil
            ? credential != .presigned : named.elementsEqual(credential.rawValue.utf8)
        return isKeyed ? Basis(at: exchange.loop.now, history: self.hasChanged) : nil
    }

    /// Sends a download: as a lease to a cache node, and as bytes to any other client, for whose
    /// later requests it leaves a lease if it can.
    ///
    /// - Parameters:
    ///   - basis: The result of `makeBasis`. It must still be recording, since the bucket's key and
    ///     CORS rules are looked up here.
    ///   - commonHeaderBytes: The length of the exchange's headers before the API added its own.
    /// - Throws: What `ObjectResponse.send` throws.
    package func send(
        _ download: Download, to exchange: APIExchange, basis: Basis?, commonHeaderBytes: Int
    ) async throws {
        // A lease is for a whole body, and a download limit counts the bytes that are sent. Its
        // content also enters the cache, which one user's large file would only flush.
        guard basis?.reads != nil || exchange.cacheNode != nil, exchange.head.method == .get,
            download.part == nil, exchange.admitDownload == nil,
            exchange.requestClass.sessionKey == nil || download.head.size <= SliceCache.sliceBytes
        else { return try await download.send(to: exchange) }
        let (reader, settings) = (try await download.open(exchange), download.response)
        let rules = exchange.cacheNode == nil ? [] : await self.rules(at: exchange.bucketPath)
        // The response is decided, so take the basis now. What is read from here on only finds its
        // bytes, and must not keep the lease from being reused.
        let (reads, now) = (basis?.reads, self.access.environment.wallClock)
        let own = settings.isPublic ? reader.head.cacheControl(at: now)?.lifetime : nil
        let expiry = exchange.authorization.limits.expires.map { $0 - now }
        let response = ReadyResponse(
            reader.head, settings,
            apiHeaders: HeaderBlock(lines: exchange.commonHeaders.bytes[commonHeaderBytes...]),
            crossOrigin: rules, validity: [expiry, own].compactMap { $0 }.min())
        let options = reads.flatMap {
            self.options($0, of: reader.head, isInBucket: download.isInBucket, exchange, at: now)
        }
        func add(_ key: LeaseIndex.Key) -> FeedPosition? {
            let number = self.count.add(1, ordering: .relaxed).newValue
            return self.add(basedOn: reads ?? [], options, for: exchange.cacheNode?.node) {
                IssuedLease(
                    key, number: number, response, reader.content, options: $0,
                    audit: download.audit, for: exchange)
            }
        }
        guard let node = exchange.cacheNode?.node else {
            if options != nil, let key = exchange.requestClass.leaseKey {
                _ = add(.request(key.detached))
            }
            return try await response.send(reader, to: exchange, as: LeaseUse(.issued))
        }
        // The ID names the lease in the feed, which is the list of drops that the node polls. Only
        // this response has the secret, so the node's identity alone fetches no content.
        let id = LeaseID(rawValue: self.access.environment.randomNumber())
        let token = LeaseToken(
            id, secret: self.access.environment.randomBytes(LeaseToken.secretBytes))
        let content = try await self.firstContent(of: reader, settings, for: exchange)
        var reuse: ContentLease.Reuse?
        if let position = add(.token(token, node)), let options {
            reuse = ContentLease.Reuse(
                lifetime: options.lifetime, network: options.limits.network, groups: options.groups,
                position: position, staleIfError: options.staleIfError)
        }
        let lease = ContentLease(token: token, response: response, content: content, reuse: reuse)
        await self.send(lease, to: exchange)
    }

    private func send(_ lease: consuming ContentLease, to exchange: APIExchange) async {
        self.issued.add()
        var headers = exchange.makeHeaders()
        headers.addChecked(CacheHeader.lease, "1")
        lease.tenant = TenantContext.current.tenant.path.map {
            Hex.encode(SHA256.hash(self.pseudonymKey + $0.utf8).prefix(6))
        }
        await exchange.respond(.ok, headers, body: lease.encoded)
    }

    private func rules(at bucketPath: ArraySlice<UInt8>?) async -> [CrossOriginRule] {
        guard let bucket = bucketPath.flatMap(CrossOriginGate.bucket) else { return [] }
        return await self.access.buckets.crossOriginRules(of: bucket)
    }

    /// Returns the conditions of reuse, or `nil` if the object or the URL's expiry forbids it.
    private func options(
        _ reads: [Basis.Read], of head: ObjectHead, isInBucket: Bool, _ exchange: APIExchange,
        at now: Timestamp
    ) -> IssuedLease.Options? {
        let (control, limits) = (head.cacheControl(at: now), exchange.authorization.limits)
        let isForSession = exchange.requestClass.sessionKey != nil
        let longest = isForSession ? SessionKey.lifetime : Self.maxLifetime
        let limit = min(limits.expires.map { $0 - now } ?? longest, longest)
        let lifetime = min(control?.lifetime ?? limit, limit)
        // Serving stale content in an outage must not outlast the URL either.
        let stale = min(control?.staleIfError ?? .zero, limit - lifetime)
        let known = reads.compactMap(self.group)
        // With no reads, nothing would ever drop the lease. And if the group of one is unknown, the
        // edge can't tell which stream must be confirmed.
        guard lifetime + stale > .zero, !reads.isEmpty, known.count == reads.count else {
            return nil
        }
        let groups = Set(known).sorted()
        return IssuedLease.Options(
            limits: limits, lifetime: lifetime, staleIfError: stale, groups: groups,
            targets: Self.targets(of: reads, in: groups),
            isInBucket: isInBucket,
            // Only a signed URL may return content from before an acknowledged write (P2).
            needsReadIndex: isForSession
                || [.shareLink, .anonymous].contains(exchange.requestClass.credential))
    }

    private static func targets(
        of reads: [Basis.Read], in groups: [GroupID]
    ) -> [InvalidationTarget] {
        groups.map(InvalidationTarget.group) + reads.map { InvalidationTarget.name($0.hash) }
    }

    /// Returns the group that invalidates what was read when it changes.
    ///
    /// If the slot has moved since the read, the table may name either group. Both invalidate
    /// everything at the move.
    private func group(of read: Basis.Read) -> GroupID? {
        read.slot.map(self.access.metadata.cluster.group) ?? .system
    }

    /// Adds a lease to the table. It isn't reusable if anything has changed since it was read.
    ///
    /// - Returns: For a cache node's reusable lease, the position of that node's feed.
    private func add(
        basedOn reads: [Basis.Read], _ options: IssuedLease.Options?, for node: NodeID?,
        _ make: (IssuedLease.Options?) -> IssuedLease
    ) -> FeedPosition? {
        let groups = reads.map(self.group)
        // One lock covers the test and the insertion. Otherwise an invalidation could arrive
        // between them: too late for the test, and too early to find the lease. The position is
        // read under it too, so that the lease's drop has a later one.
        let position = self.update { index in
            let isCurrent = zip(reads, groups).allSatisfy { read, group in
                group.map {
                    !index.wasInvalidated(
                        [.name(read.hash), .group($0)], since: read.asOf)
                }
                    ?? false
            }
            let options = isCurrent ? options : nil
            // A cache node needs even a lease that isn't reusable, to fetch this response's frames.
            if options != nil || node != nil { index.insert(make(options)) }
            return options == nil ? nil : node.map(index.position)
        }
        // This starts following the groups, and confirms them for the next request.
        _ = self.headCache.confirmedTime(of: options?.groups ?? [])
        return position
    }

    /// Returns whether any of the reads was invalidated since a time. A cache of sessions or keys
    /// then loads its value again, which would otherwise cost the request its lease.
    @Sendable func hasChanged(_ reads: [Basis.Read], since start: Instant) -> Bool {
        let targets = Self.targets(of: reads, in: reads.compactMap(self.group))
        return self.state.withLock { $0.index.wasInvalidated(targets, since: start) }
    }

    // MARK: Invalidations

    private func heard(_ update: InvalidationUpdate, of group: GroupID) {
        let now = self.access.environment.now
        self.update { index in
            for target in update.targets(in: group) { index.invalidate(target, at: now) }
        }
    }

    /// Drops the leases that depend on access to a bucket, without waiting for its group's stream.
    func drop(in bucket: BucketName) {
        let now = self.access.environment.now
        self.update { $0.invalidate(.name(NameHash(.access(bucket))), at: now) }
    }

    /// Changes the index, and wakes the polls of the cache nodes that have lost leases.
    func update<Result: Sendable>(_ change: (inout LeaseIndex) -> Result) -> Result {
        let (result, polls) = self.state.withLock { state in
            let result = change(&state.index)
            let nodes = state.index.changedFeeds.sorted()
            state.index.changedFeeds = []
            return (result, nodes.map { (state.polls[$0], state.index.position(of: $0)) })
        }
        for (poll, position) in polls { poll?.reached(LogIndex(position.sequence)) }
        return result
    }
}
