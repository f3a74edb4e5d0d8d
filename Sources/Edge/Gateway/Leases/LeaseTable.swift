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
/// too, so that a hot URL skips its API. `ops/design/cdn.md` explains why no change is missed.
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
    }

    /// A lease that may serve a request of one of the edge's own clients.
    package struct Hit: Sendable {
        let lease: IssuedLease
        package let use: LeaseUse
        package let tenant: Tenant
        /// Whether the edge must first catch up with the lease's groups.
        package let needsReadIndex: Bool

        package var response: ReadyResponse { self.lease.response }
        package var content: ReadableContent { self.lease.content }
    }

    /// The lifetime of a lease whose URL and object don't limit it.
    static let maxLifetime: Duration = .seconds(86_400)
    /// How recently the groups must have been confirmed for the edge itself to reuse a lease in a
    /// drive (P2). Otherwise the API decides, by its rules for outages.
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
    func reuse(for exchange: APIExchange) async throws -> Bool {
        guard let key = exchange.requestClass.reuseKey, exchange.cacheNode == nil,
            let hit = self.find(key, for: exchange.request, at: exchange.loop.now),
            exchange.cacheForRedirect(in: self.access.metadata.cluster) == nil
        else { return false }
        if hit.needsReadIndex {
            for group in hit.lease.options?.groups ?? [] {
                guard await self.headCache.catchUp(with: group) else { return false }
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
        // Hits let the API's caches go cold, so it would make the URLs of buckets wait in an
        // outage.
        guard use.age < options.lifetime, use.staleness < self.headCache.boundedAge,
            options.isInBucket || use.staleness < Self.maxStaleness,
            self.allows(request, options.limits)
        else { return nil }
        return Hit(
            lease: lease, use: use, tenant: lease.tenant.at(request.clientAddress),
            needsReadIndex: options.needsReadIndex)
    }

    /// Counts a hit that is being served, also in the audit log.
    package func record(_ hit: Hit, client: String, on loop: any EventLoop) {
        self.hits.add()
        hit.lease.audit?(client, 1, loop)
    }

    /// Serves a hit under its lease's checks. It throws what `ReadyResponse.serve` throws.
    package func serve(_ hit: Hit, to exchange: APIExchange) async throws {
        let lease = hit.lease
        TenantContext.current.identify(as: hit.tenant)
        exchange.authorization.adoptChecks(of: lease.access)
        let reader = ObjectReader(
            head: lease.response.head, content: lease.content, blocks: self.access.blocks,
            loop: exchange.loop)
        try await lease.response.serve(reader, to: exchange, as: hit.use)
    }

    private func allows(_ request: HTTPRequest, _ limits: Authorization.Limits) -> Bool {
        if let until = limits.expires {
            guard self.access.metadata.cluster.clock.isSynchronized,
                self.access.environment.wallClock < until
            else { return false }
        }
        if let network = limits.network {
            guard IPAddress(request.clientAddress).map(network.contains) == true else {
                return false
            }
        }
        return request.head.headers.text("cache-control").map(CacheControl.demandsValidation)
            != true
    }

    // MARK: Issuing

    /// Makes a lease of an authorized GET. Sends it to a cache node, and the content to any other
    /// client.
    ///
    /// - Parameter audit: Records each later read, if the content is a file in a drive.
    func serve(
        _ reader: ObjectReader, _ settings: ObjectResponse, isInBucket: Bool,
        audit: ReadAudit.Recorder? = nil, by delivery: Delivery, to exchange: APIExchange
    ) async throws {
        try settings.checkVersion(of: reader.head)
        var settings = settings
        if !exchange.bucketPrefix.isEmpty { settings.policy = .unrestricted }
        let rules = exchange.cacheNode == nil ? [] : await self.rules(at: delivery.bucketPath)
        // The response is decided. What is read from here on only finds its bytes.
        let (reads, now) = (delivery.basis?.reads, self.access.environment.wallClock)
        let own = settings.isPublic ? reader.head.cacheControl(at: now)?.lifetime : nil
        let expiry = exchange.authorization.limits.expires.map { $0 - now }
        let response = ReadyResponse(
            reader.head, settings,
            apiHeaders: HeaderBlock(
                lines: exchange.commonHeaders.bytes[delivery.commonHeaderBytes...]),
            crossOrigin: rules, validity: [expiry, own].compactMap { $0 }.min())
        let options = reads.flatMap {
            self.options($0, of: reader.head, isInBucket: isInBucket, exchange, at: now)
        }
        func add(_ key: LeaseIndex.Key) -> FeedPosition? {
            let number = self.count.add(1, ordering: .relaxed).newValue
            return self.add(basedOn: reads ?? [], options, for: exchange.cacheNode?.node) {
                IssuedLease(
                    key, number: number, response, reader.content, options: $0, audit: audit,
                    for: exchange)
            }
        }
        guard let node = exchange.cacheNode?.node else {
            if options != nil, let reuseKey = exchange.requestClass.reuseKey {
                _ = add(.request(reuseKey.detached))
            }
            return try await response.send(reader, to: exchange, as: LeaseUse(.issued))
        }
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
        await self.send(
            ContentLease(token: token, response: response, content: content, reuse: reuse),
            to: exchange)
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
        let limit = min(limits.expires.map { $0 - now } ?? Self.maxLifetime, Self.maxLifetime)
        let lifetime = min(control?.lifetime ?? limit, limit)
        let stale = min(control?.staleIfError ?? .zero, limit - lifetime)
        let known = reads.compactMap(self.group)
        guard lifetime + stale > .zero, !reads.isEmpty, known.count == reads.count else {
            return nil
        }
        let groups = Set(known).sorted()
        return IssuedLease.Options(
            limits: limits, lifetime: lifetime, staleIfError: stale, groups: groups,
            targets: Self.targets(of: reads, in: groups),
            isInBucket: isInBucket,
            needsReadIndex: exchange.requestClass.credential == .shareLink)
    }

    private static func targets(
        of reads: [Basis.Read], in groups: [GroupID]
    ) -> [InvalidationTarget] {
        groups.map(InvalidationTarget.group) + reads.map { InvalidationTarget.name($0.hash) }
    }

    /// Returns the group that announces a change to what was read.
    ///
    /// If the slot has moved since the read, the table may name either group. Both announce the
    /// move, as a change of everything.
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
        // One lock covers both steps, so an invalidation either is in the history or drops it.
        let position = self.update { index in
            let isCurrent = zip(reads, groups).allSatisfy { read, group in
                group.map {
                    !index.wasInvalidated(
                        [.name(read.hash), .group($0)], since: read.asOf)
                }
                    ?? false
            }
            let options = isCurrent ? options : nil
            if options != nil || node != nil { index.insert(make(options)) }
            return options == nil ? nil : node.map(index.position)
        }
        // This starts following the groups, and confirms them for the next request.
        _ = self.headCache.confirmedTime(of: options?.groups ?? [])
        return position
    }

    /// See `Basis.History`.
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
