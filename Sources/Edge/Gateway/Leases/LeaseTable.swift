import CachePolicy
import Catalog
import ClusterClient
import Cryptography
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
    /// The maximum age of a credential in a `TTLCache`, which it reaches during an outage.
    private static let maxCredentialAge: Duration = .seconds(5)
    /// How recently the groups must have been confirmed for the edge itself to reuse a lease in a
    /// drive (P2). Otherwise the API decides, by its rules for outages.
    private static let maxStaleness: Duration = .seconds(1)

    let access: ObjectAccess
    let headCache: HeadCache
    let state: Mutex<State>
    /// Hides the names of tenants from cache nodes.
    private let pseudonymKey: [UInt8]
    private let urls: SignedURLAuthenticator
    private let count = Atomic<UInt64>(0)
    private let issued: Counter
    private let hits: Counter

    package init(
        _ access: ObjectAccess, urls: SignedURLAuthenticator, capacityBytes: Int,
        registry: MetricsRegistry
    ) {
        self.urls = urls
        self.pseudonymKey = access.environment.randomBytes(16)
        self.access = access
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

    /// Prepares a request for its API, so that it can end in a lease.
    ///
    /// - Parameter bucketPath: The part of the path that begins with the name of the bucket whose
    ///   CORS rules apply, or `nil` if none do.
    package func begin(_ exchange: APIExchange, bucketPath: ArraySlice<UInt8>?) {
        exchange.leaseDraft = LeaseDraft(
            table: self, began: exchange.loop.now,
            commonHeaderBytes: exchange.commonHeaders.bytes.count, bucketPath: bucketPath)
    }

    /// Serves a GET or HEAD of one of the edge's own clients from a lease, if there is a valid one.
    ///
    /// - Returns: Whether it has responded.
    /// - Throws: What `ReadyResponse.serve` throws.
    package func reuse(for exchange: APIExchange) async throws -> Bool {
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
            self.allows(request, options.reuse)
        else { return nil }
        return Hit(
            lease: lease, use: use, tenant: lease.tenant.at(request.clientAddress),
            needsReadIndex: options.reuse.age == .current)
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

    private func allows(_ request: HTTPRequest, _ reuse: LeaseDraft.Reuse) -> Bool {
        if let until = reuse.until {
            guard self.access.metadata.cluster.clock.isSynchronized,
                self.access.environment.wallClock < until
            else { return false }
        }
        if let network = reuse.network {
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
    func serve(
        _ reader: ObjectReader, _ settings: ObjectResponse, to exchange: APIExchange
    ) async throws {
        guard let draft = exchange.leaseDraft else { brokenInvariant("a lease needs a draft") }
        try settings.checkVersion(of: reader.head)
        var settings = settings
        if !exchange.bucketPrefix.isEmpty { settings.policy = .unrestricted }
        let rules = exchange.cacheNode == nil ? [] : await self.rules(at: draft.bucketPath)
        let now = self.access.environment.wallClock
        let own = settings.isPublic ? reader.head.cacheControl(at: now)?.lifetime : nil
        let validity = [draft.reuse?.until.map { $0 - now }, own].compactMap { $0 }.min()
        let response = ReadyResponse(
            reader.head, settings,
            apiHeaders: HeaderBlock(
                lines: exchange.commonHeaders.bytes[draft.commonHeaderBytes...]),
            crossOrigin: rules, validity: validity)
        let options = draft.reuse.flatMap { self.options($0, of: reader.head, at: now) }
        guard let node = exchange.cacheNode?.node else {
            if options != nil, let reuseKey = exchange.requestClass.reuseKey {
                let key = LeaseIndex.Key.request(reuseKey.detached)
                self.add(key, response, reader.content, options, exchange) { true }
            }
            return try await response.send(reader, to: exchange, as: LeaseUse(.issued))
        }
        let id = LeaseID(rawValue: self.access.environment.randomNumber())
        let secret = self.access.environment.randomBytes(LeaseToken.secretBytes)
        let token = LeaseToken(id, secret: secret)
        let content = try await self.firstContent(of: reader, settings, for: exchange)
        let path = draft.bucketPath.map { Array($0)[...] }
        let position = self.add(.token(token, node), response, reader.content, options, exchange) {
            await self.rules(at: path) == rules
        }
        var reuse: ContentLease.Reuse?
        if let options, let position {
            reuse = ContentLease.Reuse(
                lifetime: options.lifetime, network: options.reuse.network, groups: options.groups,
                position: position, staleIfError: options.staleIfError)
        }
        self.issued.add()
        var headers = exchange.makeHeaders()
        headers.addChecked(CacheHeader.lease, "1")
        var lease = ContentLease(token: token, response: response, content: content, reuse: reuse)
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
        _ reuse: LeaseDraft.Reuse, of head: ObjectHead, at now: Timestamp
    ) -> IssuedLease.Options? {
        let control = head.cacheControl(at: now)
        let limit = min(reuse.until.map { $0 - now } ?? Self.maxLifetime, Self.maxLifetime)
        let lifetime = min(control?.lifetime ?? limit, limit)
        let stale = min(control?.staleIfError ?? .zero, limit - lifetime)
        guard lifetime + stale > .zero, let groups = self.groups(of: reuse.tags), !groups.isEmpty
        else {
            return nil
        }
        let access = groups.map(Self.hash) + reuse.tags.flatMap(\.access)
        return IssuedLease.Options(
            reuse: reuse, lifetime: lifetime, staleIfError: stale, groups: groups,
            hashes: access + reuse.tags.flatMap(\.content), accessHashes: access)
    }

    private func groups(of tags: [LeaseTag]) -> [GroupID]? {
        let groups = tags.map { $0.slot.map(self.access.metadata.cluster.group) ?? .system }
        return groups.contains(nil) ? nil : Set(groups.compactMap { $0 }).sorted()
    }

    /// Adds a lease to the table. It isn't reusable if it was invalidated during its lookups.
    ///
    /// - Parameter isCurrent: Checks cached values that the request's own checks don't cover.
    /// - Returns: For a cache node's reusable lease, the position of that node's feed.
    @discardableResult
    private func add(
        _ key: LeaseIndex.Key, _ response: ReadyResponse, _ content: ReadableContent,
        _ options: IssuedLease.Options?, _ exchange: APIExchange,
        isCurrent: @escaping @Sendable () async -> Bool
    ) -> FeedPosition? {
        let began = exchange.leaseDraft?.began ?? Instant(nanoseconds: 0)
        let number = self.count.add(1, ordering: .relaxed).newValue
        let node = exchange.cacheNode?.node
        let (lease, position, isInDoubt) = self.update { index in
            let options = index.wasInvalidated(options?.hashes ?? [], since: began) ? nil : options
            let lease = IssuedLease(
                key, number: number, response, content, options: options, for: exchange)
            if options != nil || node != nil { index.insert(lease) }
            let isInDoubt = index.wasInvalidated(
                options?.accessHashes ?? [], since: began - Self.maxCredentialAge)
            return (lease, options == nil ? nil : node.map(index.position), isInDoubt)
        }
        // This starts following the groups, and confirms them for the next request.
        _ = self.headCache.confirmedTime(of: options?.groups ?? [])
        if isInDoubt {
            let loop = exchange.loop
            loop.spawn { await self.recheck(lease, on: loop, isCurrent) }
        }
        return position
    }

    /// Checks a lease like a transfer in progress, until no cache can have a value from before its
    /// issue. The request may have used one that had already been invalidated.
    private func recheck(
        _ lease: IssuedLease, on loop: any EventLoop, _ isCurrent: @Sendable () async -> Bool
    ) async {
        do {
            for _ in 0..<2 {
                try await loop.sleep(for: LiveAuthorization.period)
                guard self.state.withLock({ $0.index.isWatched(lease) }) else { return }
                let deadline = loop.now + Self.maxStaleness
                // A check may otherwise fall back on stale keys.
                if lease.options?.groups.contains(.system) == true {
                    try await self.urls.revalidateKeys(deadline: deadline)
                }
                try await lease.access.recheck(by: deadline)
            }
            // The lookups have also corrected the group table, if a slot had moved.
            if await isCurrent(), let options = lease.options,
                self.groups(of: options.reuse.tags) == options.groups
            {
                return
            }
        } catch {
            // Whether access has ended or is unknown, the next request will find out.
        }
        self.update { $0.drop(lease) }
    }

    // MARK: Invalidations

    private func heard(_ update: InvalidationUpdate, of group: GroupID) {
        let now = self.access.environment.now
        self.update { index in
            switch update {
            case .reset: index.invalidate(Self.hash(of: group), at: now)
            case .names(let names, _, _):
                for name in names {
                    let hash = name.hash == .everything ? Self.hash(of: group) : name.hash
                    index.invalidate(hash, at: now)
                }
            }
        }
    }

    func drop(in bucket: BucketName) {
        let now = self.access.environment.now
        self.update { $0.invalidate(NameHash(.access(bucket)), at: now) }
    }

    /// Returns the hash that stands for everything in a group.
    private static func hash(of group: GroupID) -> NameHash {
        NameHash(rawValue: UInt64(group.rawValue))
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
