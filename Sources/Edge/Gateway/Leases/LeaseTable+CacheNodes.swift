import CachePolicy
import Catalog
import ClusterClient
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Signing
import Synchronization
import Wire

/// The calls by which cache nodes fetch the content of their leases, and follow their drops.
///
/// A cache node isn't trusted, and can't read metadata. It must get only the content that a client
/// was authorized for. And once it has cached a file it sends it without the edge, so it must learn
/// when to stop. For that it polls its *feed*, which reports three things:
///
/// - A lease is *dropped* when anything that it was based on changes, or the edge evicts it. It
///   serves no new requests. A lease that is reusable and not dropped is *watched*.
/// - A lease is *revoked* when the checks that authorized its request fail. Its *transfers*, the
///   responses in progress, stop too. Replacing a file only drops; deleting its link also revokes.
/// - A group is *confirmed* as of a time: the feed has the drops for all changes acknowledged
///   before then. Without recent confirmations the node stops serving, so silence is safe.
///
/// Invariants:
///
/// - A call gets frames or keys only with the lease's secret, from the node that it was issued to,
///   within that version's content, and while its checks pass.
/// - A response never confirms a time without the drops up to that time.
/// - Each transfer that a poll lists is covered: by invalidations while its lease is watched and
///   hasn't expired, and otherwise by `monitor`.
///
/// For example, ben downloads 2 GiB through ada's link, from node 9's cache. Each poll lists his
/// lease, and is held for up to 500 ms. Ada deletes the link. The invalidation drops the lease and
/// ends the waiting poll, so node 9 stops reusing it. The next poll finds the lease no longer
/// watched, and starts `monitor`. Its check fails, which wakes that poll, and the response lists
/// the lease as revoked. Node 9 ends ben's download.
///
/// A *slice* is 1 MiB of a chunk, and a *run* is a list of consecutive chunks with their keys.
extension LeaseTable {
    /// A file up to this size comes with its lease.
    private static let maxAttachedBytes: UInt64 = 256 << 10
    /// The number of chunks per response, which covers half a gigabyte or more.
    private static let maxChunks = 128
    /// How long a lease that is not reusable stays valid without a transfer.
    private static let idleTimeout: Duration = .seconds(60)
    /// How long transfers can extend a lease. A longer one presents its request again.
    private static let maxTransferTime: Duration = .seconds(6 * 3_600)
    private static let maxRequestBytes = 1 << 20
    /// The size of a slice, within which a request's frames must lie.
    private static let maxFramesBytes = 1 << 20
    /// How often a waiting poll makes sure that the groups' confirmations are renewed.
    private static let pollTick: Duration = .milliseconds(250)
    /// After this long without a cache node, the edge may have stopped following some groups.
    private static let maxContactPause: Duration = .seconds(30)

    /// Serves a cache node's request below `/_/`.
    package func respond(to exchange: APIExchange, of node: NodeID) async {
        let body: [UInt8]
        do {
            guard exchange.head.method == .post else { throw Refusal.methodNotAllowed(but: "POST") }
            switch String(repairing: exchange.head.path) {
            case CachePath.frames:
                let request: FramesRequest = try await Self.read(exchange)
                let lease = try self.authenticate(request.lease, of: node)
                // The node chooses the count, so it must not decide how much is reserved.
                try await exchange.memory.reserve(
                    min(request.frames.count * FrameCodec.frameBytes, Self.maxFramesBytes),
                    for: .response, by: exchange.deadline)
                body = try await self.frames(request, of: lease, exchange).encoded
            case CachePath.chunks:
                let request: ChunksRequest = try await Self.read(exchange)
                let lease = try self.authenticate(request.lease, of: node)
                let (_, run) = try await self.run(at: request.position, of: lease)
                body = run.limited(from: request.position, maxChunks: Self.maxChunks).encoded
            case CachePath.feed:
                TenantContext.current.identify(as: .system)
                body = try await self.poll(Self.read(exchange), node, exchange).encoded
            case CachePath.keys:
                let cluster = self.access.metadata.cluster
                let keys = try await cluster.urlKeys(deadline: exchange.deadline).map(\.anonymized)
                // With a wrong time, the node would refuse valid URLs as expired.
                try cluster.clock.requireSynchronized()
                body = VerificationKeys(keys: keys, time: cluster.clock.time).encoded
            default: throw Refusal(.noSuchKey)
            }
        } catch {
            let refusal = Refusal(of: error)
            return await exchange.refuse(refusal, contentType: "text/plain") {
                Array(refusal.message.utf8)
            }
        }
        await exchange.respond(.ok, HeaderBlock(), body: body)
        exchange.memory.release(.response)
        await exchange.moved(body.count)
    }

    private static func read<Message: WireMessage>(
        _ exchange: APIExchange
    ) async throws -> Message {
        let bytes = try await exchange.collectBody(limitBytes: Self.maxRequestBytes)
        do { return try Message(decoding: bytes) } catch {
            throw Refusal(.invalidRequest, "The request body is malformed")
        }
    }

    // MARK: Content

    /// Returns the content that a new lease carries.
    func firstContent(
        of reader: ObjectReader, _ settings: ObjectResponse, for exchange: APIExchange
    ) async throws -> ContentLease.Content {
        let (head, headers) = (reader.head, exchange.head.headers)
        let source: any ChunkSource
        switch reader.content {
        case .inline(let bytes): return .inline(bytes)
        case .chunks(let chunks): source = chunks
        }
        guard head.size > 0 else { return .inline([]) }
        let plan = try ReadPlan(.get, headers, head, changed: settings.changed)
        let run = try await source.run(at: 0, deadline: exchange.deadline)
            .limited(from: 0, maxChunks: Self.maxChunks)
        // Attaching a small file saves the node a round trip. It is optional, so it never waits for
        // memory.
        guard head.size <= Self.maxAttachedBytes, plan != .notModified,
            let request = run.wholeRequest,
            self.lacks(request.chunk.name, of: head, exchange),
            exchange.memory.reserveNow(2 * Int(head.size), for: .response)
        else { return .chunks(run, frames: nil) }
        let frames = try await self.access.slices.sealedFrames(
            request, from: source, on: exchange.loop)
        return .chunks(run, frames: frames)
    }

    /// Guesses whether a cache node needs a small file's chunk. The node can tell only for a path
    /// that it has seen. If it lacks the chunk after all, it fetches it.
    private func lacks(_ chunk: ChunkName, of head: ObjectHead, _ exchange: APIExchange) -> Bool {
        let have = exchange.head.headers.text("holdfast-have")
        guard have != "*", let node = exchange.cacheNode?.node else { return false }
        // A node doesn't cache `no-store` or `private` content, so it lacks the chunk however often
        // it was sent. Any time will do here: it affects only `lifetime`, not `mayStore`.
        guard head.cacheControl(at: head.modified)?.mayStore != false else { return true }
        let key = StableHash.of(Array("\(node) \(chunk)".utf8))
        let path = StableHash.of(exchange.head.path)
        let firstPath = self.state.withLock { state in
            if let known = state.attached.value(for: key) { return known }
            state.attached.insert(path, for: key, sizeBytes: 1)
            return path
        }
        // If the node got this chunk under another path, it probably still has it, but can't say so
        // for this one. For the same path, trust its `Holdfast-Have` header.
        return firstPath == path && have != "\(chunk)"
    }

    private func frames(
        _ request: FramesRequest, of lease: IssuedLease, _ exchange: APIExchange
    ) async throws -> SealedFrames {
        let (source, run) = try await self.run(at: request.position, of: lease)
        // The node names an offset and never a chunk, so it can't reach another file's.
        guard let frames = run.request(request.frames, at: request.position) else {
            throw Self.outOfRange
        }
        return try await self.access.slices.sealedFrames(frames, from: source, on: exchange.loop)
    }

    private static let outOfRange = Refusal(.invalidRequest, "The lease has no such content")

    /// Returns the lease that a call names, and charges the call to its tenant.
    private func authenticate(_ token: LeaseToken, of node: NodeID) throws -> IssuedLease {
        guard let lease = self.transfer(token, of: node) else {
            throw Refusal(Status(410), code: "unknown-lease", "The lease is unknown")
        }
        TenantContext.current.identify(as: lease.tenant)
        return lease
    }

    /// Validates a lease, and returns its chunks at an offset.
    private func run(
        at position: UInt64, of lease: IssuedLease
    ) async throws -> (any ChunkSource, ChunkRun) {
        guard case .chunks(let source) = lease.content, position < lease.response.head.size else {
            throw Self.outOfRange
        }
        // A node may ignore its feed. This is what keeps further frames and keys from it once
        // access has ended, so it comes before the remembered run.
        do { try await lease.access.validate() } catch {
            self.denials.recordRevocation(of: lease)
            throw error
        }
        if let run = lease.transfers.withLock({ $0.run }), run.range.contains(position) {
            return (source, run)
        }
        let run = try await source.run(at: position, deadline: self.access.callDeadline)
        lease.transfers.withLock { $0.run = run }
        return (source, run)
    }

    /// Returns a lease that is reusable or whose transfer goes on, and notes the activity.
    private func transfer(_ token: LeaseToken, of node: NodeID) -> IssuedLease? {
        let now = self.access.environment.now
        let (lease, isWatched) = self.state.withLock { state in
            let lease = state.index.find(.token(token, node))
            return (lease, lease.map(state.index.isWatched) ?? false)
        }
        guard let lease else { return nil }
        let overdue =
            now - lease.issued - (lease.options.map { $0.lifetime + $0.staleIfError } ?? .zero)
        // Without this limit, a node could keep a lease forever by listing it in every poll.
        guard overdue < Self.maxTransferTime else { return nil }
        let isReusable = isWatched && overdue < .zero
        return lease.transfers.withLock { transfers in
            // A dropped lease still serves the download that has begun, unless that has gone quiet.
            guard isReusable || now - transfers.lastActive < Self.idleTimeout else { return nil }
            transfers.lastActive = now
            return lease
        }
    }

    // MARK: The feed

    private var allGroups: [GroupID] {
        self.access.metadata.cluster.groupTable?.groups.map(\.id) ?? []
    }

    /// Makes sure that the edge follows all groups, before it serves a cache node. A stream begins
    /// with a reset, which would drop the node's first leases.
    package func followAllGroups(on loop: any EventLoop) async {
        let now = loop.now
        let since = self.state.withLock { state in
            let recent = state.contact.flatMap { now - $0.last < Self.maxContactPause ? $0 : nil }
            state.contact = (recent?.first ?? now, now)
            return recent?.first ?? now
        }
        let groups = self.allGroups
        while self.headCache.confirmedTime(of: groups).map({ since - $0 > Authorization.period }
        )
            ?? true, loop.now - since < MetadataOutage.timeout
        {
            do { try await loop.sleep(for: .milliseconds(2)) } catch { return }
        }
    }

    /// Answers a poll of the feed. It records the node's hits in the audit log, has its transfers
    /// checked, and waits up to 500 ms for a drop.
    private func poll(
        _ request: FeedRequest, _ node: NodeID, _ exchange: APIExchange
    ) async -> FeedResponse {
        let (loop, began) = (exchange.loop, exchange.loop.now)
        for hit in request.hits {
            guard let address = IPAddress(hit.address)?.canonicalText else { continue }
            let lease = self.state.withLock { $0.index.find(.token(hit.lease, node)) }
            guard let lease, lease.options != nil else { continue }
            lease.audit?(exchange.auditAddress(of: address), hit.count, loop)
        }
        // This comes before `transfer`, which overwrites the time of the last activity.
        let isResuming = request.active.contains { token in
            let lease = self.state.withLock { $0.index.find(.token(token, node)) }
            return lease?.transfers.withLock { began - $0.lastActive > Self.pollTick * 8 } == true
        }
        let active = request.active.map { (id: $0.id, lease: self.transfer($0, of: node)) }
        for case (let id, let lease?) in active { self.monitor(lease, id, node, on: loop) }
        let (waiters, position) = self.state.withLock { state in
            let waiters = state.polls[node] ?? IndexWaiters()
            state.polls[node] = waiters
            return (waiters, state.index.position(of: node))
        }
        // A node that is behind gets its answer at once. Otherwise the wait is short, because a
        // transfer that begins meanwhile is checked only from the next poll on.
        let ticks = position == request.position ? 2 : 0
        for _ in 0..<ticks {
            let next = LogIndex(position.sequence).next
            if await waiters.wait(for: next, atMost: Self.pollTick, on: loop) { break }
            _ = self.headCache.confirmedTime(of: self.allGroups)
        }
        // The node takes a transfer that isn't revoked as confirmed. After a gap of over 2 s in its
        // polls, the last check is too old for that, so give the new one a moment to finish.
        while isResuming, loop.now - began < Self.pollTick,
            active.contains(where: { $0.lease?.transfers.withLock { $0.isValidating } == true })
        {
            do { try await loop.sleep(for: Self.pollTick / 50) } catch { break }
        }
        // Read the confirmations before the drops. In the other order, a change could arrive
        // between them, and the response would confirm a time after it but lack its drop. The times
        // are relative, because the node has another clock.
        let confirmations = self.allGroups.compactMap { group in
            self.headCache.confirmedTime(of: [group]).map {
                FeedResponse.Confirmation(group: group, offset: $0 - began)
            }
        }
        var response = self.update { $0.feed(of: node, after: request.position) }
        response.confirmations = confirmations
        response.unknown = active.filter { $0.lease == nil }.map(\.id)
        response.revoked = active.filter { $0.lease?.transfers.withLock { $0.isRevoked } == true }
            .map(\.id)
        return response
    }

    /// Repeats a transfer's checks in the background, unless invalidations still cover its lease.
    ///
    /// A revocation must take effect within a second (P2), and a check may use a credential that is
    /// half a second old. That leaves no time to wait for the next poll, so a task checks every 250
    /// ms. A lease has one such task, which ends after a second without activity.
    private func monitor(
        _ lease: IssuedLease, _ id: LeaseID, _ node: NodeID, on loop: any EventLoop
    ) {
        // The expiry of a link or a key causes no invalidation.
        let hasExpired = lease.options?.limits.expires.map {
            $0 <= self.access.environment.wallClock
        }
        guard hasExpired == true || !self.state.withLock({ $0.index.isWatched(lease) }) else {
            return
        }
        let mustStart = lease.transfers.withLock { transfers in
            guard !transfers.isMonitored, !transfers.isRevoked else { return false }
            transfers.isMonitored = true
            transfers.isValidating = true
            return true
        }
        guard mustStart else { return }
        loop.spawn {
            var isActive = true
            while isActive {
                let isGranted = await Self.isGranted(lease.access, at: loop.now)
                lease.transfers.withLock {
                    $0.isValidating = false
                    $0.isRevoked = !isGranted
                }
                guard isGranted else {
                    self.denials.recordRevocation(of: lease)
                    // The lease may be in the feed already. Adding it again wakes the waiting poll.
                    return self.update { $0.appendDrop(id, to: node) }
                }
                do { try await loop.sleep(for: Self.pollTick) } catch { return }
                isActive = lease.transfers.withLock { transfers in
                    transfers.isMonitored = loop.now - transfers.lastActive < Self.pollTick * 4
                    transfers.isValidating = transfers.isMonitored
                    return transfers.isMonitored
                }
            }
        }
    }

    private static func isGranted(_ access: Authorization, at now: Instant) async -> Bool {
        do { try await access.recheck(by: now + MetadataOutage.timeout) } catch {
            // `recheck` throws both for a denial and for an outage. `validate` repeats a denial,
            // but lets a transfer continue through a short outage, such as an election.
            do { try await access.validate() } catch { return false }
        }
        return true
    }
}
