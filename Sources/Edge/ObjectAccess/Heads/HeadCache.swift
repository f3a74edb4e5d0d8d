import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Telemetry

/// Caches the current versions of objects, and follows the invalidation streams that keep them
/// valid.
///
/// The edge follows a group from its first use until it has been idle for `idleTime`, preferring
/// the local replica while that keeps up. `FollowedCache` decides which entries are valid; this
/// type does the I/O and the waiting.
package final class HeadCache: Sendable {
    /// How long a reader waits for the stream to reach its read index. After that the stream counts
    /// as lagging, and the reader queries the leader.
    private static let timeout: Duration = .milliseconds(100)
    /// How long readers bypass a lagging stream.
    private static let lagTime: Duration = .milliseconds(250)
    /// The timeout for one long poll for invalidations, including the round trip.
    private static let followTimeout: Duration = .seconds(2)
    private static let retryDelay: Duration = .milliseconds(50)
    /// How long a group may go unused before the edge stops following it.
    private static let idleTime: Duration = .seconds(60)
    /// How often a group is confirmed while it serves reads with bounded staleness.
    private static let refreshAge: Duration = .milliseconds(500)

    /// How long an edge of a large cluster lets invalidations accumulate while no reader waits for
    /// them. Otherwise every write would cost a call from every edge.
    private static let batchTime: Duration = .milliseconds(250)

    private typealias Observer = @Sendable (InvalidationUpdate, GroupID) -> Void

    private struct Group: Sendable {
        var source: StreamSource
        var waiters = IndexWaiters()
        /// The highest read index, which the stream must reach without a pause.
        var wanted = IndexWaiters()
        /// The ID of the task that follows the group, or 0 if there is none. Older tasks exit.
        var follower: UInt64 = 0
        var lastUsed: Instant
        var lagsUntil: Instant?
        var isRefreshing = false
        /// The replica that was polled last.
        var polled: NodeID?
        /// The replica that answered the last poll, unless a call to it has failed since.
        var connected: NodeID?
        /// Whether the stream has broken off, so that the group may have been restored unnoticed.
        var wasInterrupted = false
        /// `localFenceCount` when the group was last forgotten.
        var fenceCount: UInt64 = 0
    }

    private struct State: Sendable {
        var cache: FollowedCache<ObjectName, CurrentObject>
        var groups: [GroupID: Group] = [:]
        var lastFollower: UInt64 = 0
        /// These also receive every update.
        var observers: [Observer] = []
    }

    private let environment: any Environment
    private let cluster: ClusterClient
    private let rounds: ReadIndexRounds<LogIndex>
    private let counters: HeadCounters
    package let boundedAge: Duration
    private let state: Mutex<State>

    init(
        _ settings: ObjectAccessSettings, environment: any Environment, cluster: ClusterClient,
        counters: HeadCounters
    ) {
        self.environment = environment
        self.cluster = cluster
        self.rounds = ReadIndexRounds(on: cluster.loop)
        self.counters = counters
        self.boundedAge = settings.boundedAge
        self.state = Mutex(
            State(cache: FollowedCache(capacityBytes: settings.headCacheBytes)))
    }

    // MARK: Lookups

    /// Returns the cached version if it reflects all writes acknowledged more than `boundedAge`
    /// ago.
    func findRecent(
        _ object: HashedObject, in group: GroupID, withContent: Bool
    ) -> CurrentObject? {
        let now = self.environment.now
        let found = self.state.withLock { state -> CurrentObject? in
            guard let confirmed = state.cache.confirmedTime(of: group),
                now - confirmed < self.boundedAge,
                let found = state.cache.find(object.name, object.hashes, in: group)?.value,
                found.hasContent || !withContent
            else { return nil }
            self.refresh(group, confirmedAt: confirmed, now: now, &state)
            return found
        }
        return self.counted(found)
    }

    /// Returns the cached version if it is valid at `index` or later. Waits briefly for the stream
    /// to reach that index.
    func find(
        _ object: HashedObject, in group: GroupID, through index: LogIndex, withContent: Bool,
        on loop: any EventLoop
    ) async -> CurrentObject? {
        let now = self.environment.now
        for mayWait in [true, false] {
            let (found, lags, waiters) = self.state.withLock {
                state -> (FollowedCache<ObjectName, CurrentObject>.Found?, Bool, IndexWaiters?) in
                let followed = state.groups[group]
                return (
                    state.cache.find(object.name, object.hashes, in: group),
                    followed?.lagsUntil.map { $0 > now } ?? false, followed?.waiters
                )
            }
            guard let found, found.value.hasContent || !withContent else { break }
            if found.through >= index { return self.counted(found.value) }
            guard mayWait, !lags, let waiters else { break }
            guard await waiters.wait(for: index, atMost: Self.timeout, on: loop) else {
                if !Task.isCancelled { self.streamLags(group) }
                break
            }
        }
        return nil
    }

    private func counted(_ found: CurrentObject?) -> CurrentObject? {
        switch found {
        case .present: self.counters.hits.add()
        case .absent: self.counters.absenceHits.add()
        case nil: break
        }
        return found
    }

    /// Caches a version, unless it may have been invalidated since it was read.
    ///
    /// - Parameter fenceCount: `localFenceCount` from before the read. If it has grown, the version
    ///   may come from a diverged replica.
    /// - Returns: Whether the version is valid as far as this edge knows.
    @discardableResult
    func admit(
        _ current: CurrentObject, of object: HashedObject, in group: GroupID, readAt: LogIndex,
        fenceCount: UInt64
    ) -> Bool {
        let isAdmitted = self.state.withLock { state in
            if let known = state.groups[group]?.fenceCount, known > fenceCount { return false }
            // Don't replace an entry that has content with one that lacks it.
            if !current.hasContent,
                let known = state.cache.find(object.name, object.hashes, in: group)?.value,
                known.hasContent
            {
                return true
            }
            return state.cache.admit(
                current, of: object.name, object.hashes, in: group, readAt: readAt,
                sizeBytes: current.sizeBytes + object.name.key.utf8.count)
        }
        if !isAdmitted { self.counters.fillsRefused.add() }
        return isAdmitted
    }

    /// Returns whether the cache has a version that may still be valid. Starts following the group.
    func knows(_ object: HashedObject, in group: GroupID, withContent: Bool) -> Bool {
        let now = self.environment.now
        return self.state.withLock { state in
            self.use(group, at: now, &state)
            let found = state.cache.find(object.name, object.hashes, in: group)?.value
            return found.map { $0.hasContent || !withContent } ?? false
        }
    }

    /// Returns whether the group's stream comes from this node's replica, which therefore keeps up.
    func followsLocalReplica(of group: GroupID) -> Bool {
        self.state.withLock { $0.groups[group]?.polled } == self.cluster.node
    }

    /// Registers an observer for the invalidations of all followed groups. It must not block.
    package func watch(_ observer: @escaping @Sendable (InvalidationUpdate, GroupID) -> Void) {
        self.state.withLock { $0.observers.append(observer) }
    }

    /// Returns a time such that the streams have delivered every change that was acknowledged
    /// before it, or `nil` if there is none yet. While it is called, the groups are followed and
    /// that time is renewed twice a second.
    package func confirmedTime(of groups: [GroupID]) -> Instant? {
        let now = self.environment.now
        return self.state.withLock { state in
            var oldest: Instant? = now
            for group in groups {
                let confirmed = state.cache.confirmedTime(of: group)
                self.refresh(group, confirmedAt: confirmed, now: now, &state)
                oldest = oldest.flatMap { oldest in confirmed.map { min($0, oldest) } }
            }
            return oldest
        }
    }

    /// Follows a group for at least `idleTime`, even if no request uses it.
    package func follow(_ group: GroupID) {
        let now = self.environment.now
        self.state.withLock { self.use(group, at: now, &$0) }
    }

    // MARK: Read indexes

    /// Returns a read index that was obtained after this call began. Concurrent callers share one
    /// request.
    func readIndex(
        of group: GroupID, deadline: Instant
    ) async throws(ClusterError) -> LogIndex {
        let asked = self.environment.now
        let local = self.state.withLock { state -> LogIndex? in
            guard let index = self.soleVoterReadIndex(of: group, state) else { return nil }
            self.use(group, at: asked, &state)
            state.cache.confirmed(index, askedAt: asked, of: group)
            return index
        }
        if let local { return local }
        while true {
            self.follow(group)
            let answer: Result<LogIndex, ClusterError> = await withUnsafeContinuation { waiter in
                self.rounds.join(group) {
                    waiter.resume(returning: $0)
                } request: { (end) async throws(ClusterError) in
                    try await self.confirm(group, by: end)
                }
            }
            switch answer {
            case .success(let index): return index
            case .failure(let error):
                guard case .unavailable = error, self.environment.now < deadline,
                    !Task.isCancelled, !self.cluster.isCutOff(from: group)
                else { throw error }
            }
        }
    }

    /// Returns a read index if this node's replica is the only voter and feeds the stream, unless
    /// `forgetIfInDoubt` would have work to do.
    private func soleVoterReadIndex(of group: GroupID, _ state: borrowing State) -> LogIndex? {
        guard let known = state.groups[group], known.polled == self.cluster.node,
            !known.wasInterrupted, let index = self.cluster.soleVoterReadIndex(of: group),
            known.fenceCount == self.cluster.localFenceCount, index >= state.cache.committed(group)
        else { return nil }
        return index
    }

    /// Makes the request of one round, and confirms the cache with its answer.
    private func confirm(_ group: GroupID, by deadline: Instant) async throws(ClusterError)
        -> LogIndex
    {
        let asked = self.environment.now
        let (committed, replica) = self.state.withLock {
            ($0.cache.committed(group), $0.groups[group]?.polled)
        }
        let index = try await self.cluster.readIndex(of: group, for: replica, deadline: deadline)
        self.forgetIfInDoubt(group, wentBack: index < committed)
        self.state.withLock { $0.groups[group]?.wanted }?.reached(index)
        self.state.withLock { $0.cache.confirmed(index, askedAt: asked, of: group) }
        return index
    }

    /// Starts over if a group may have been restored from a snapshot, or read from a replica that
    /// has since been fenced. Call it only when the group has a quorum, because signed URLs are
    /// served from the cache during an outage.
    ///
    /// A restore from a snapshot can take the group's log back, say from index 500 to 300. Entries
    /// that are valid through 500 would then satisfy every read index up to 500, although the group
    /// no longer has those versions. A lower read index shows that (`wentBack`). If the stream was
    /// interrupted, the log may have grown past 500 again unseen, so that counts too.
    private func forgetIfInDoubt(_ group: GroupID, wentBack: Bool) {
        let fenceCount = self.cluster.localFenceCount
        let observers: [Observer] = self.state.withLock { state in
            guard let known = state.groups[group],
                wentBack || known.wasInterrupted || known.fenceCount != fenceCount
            else { return [] }
            state.cache.forget(group)
            state.groups[group]?.fenceCount = fenceCount
            state.groups[group]?.wasInterrupted = false
            state.groups[group]?.waiters = IndexWaiters()
            state.groups[group]?.wanted = IndexWaiters()
            self.startFollowing(group, &state)
            return state.observers
        }
        for observer in observers { observer(.reset(.zero), group) }
    }

    /// Confirms a group in the background if that is due, so that reads with bounded staleness can
    /// keep using the cache.
    private func refresh(
        _ group: GroupID, confirmedAt confirmed: Instant?, now: Instant, _ state: inout State
    ) {
        guard confirmed.map({ now - $0 >= Self.refreshAge }) ?? true,
            state.groups[group]?.isRefreshing != true
        else { return }
        self.use(group, at: now, &state)
        state.groups[group]?.isRefreshing = true
        self.cluster.loop.spawn {
            _ = await self.catchUp(with: group)
            self.state.withLock { $0.groups[group]?.isRefreshing = false }
        }
    }

    /// Waits until the observers have seen every change that was acknowledged before this call.
    /// Returns `false` if the group doesn't answer or its stream lags.
    ///
    /// - Parameter loop: The caller's loop, or `nil` for Raft's.
    package func catchUp(with group: GroupID, on loop: (any EventLoop)? = nil) async -> Bool {
        let index: LogIndex
        do {
            index = try await self.readIndex(of: group, deadline: self.environment.now)
        } catch { return false }
        guard let waiters = self.state.withLock({ $0.groups[group]?.waiters }) else { return false }
        if await waiters.wait(for: index, atMost: Self.timeout, on: loop ?? self.cluster.loop) {
            return true
        }
        self.streamLags(group)
        return false
    }

    /// Returns whether `catchUp` would have nothing to wait for, which only a sole voter can tell.
    package func isCaughtUp(with group: GroupID) -> Bool {
        self.state.withLock { state in
            guard let index = self.soleVoterReadIndex(of: group, state) else { return false }
            return state.groups[group]?.waiters.reached.map { $0 >= index } ?? false
        }
    }

    // MARK: Streams

    /// Records a use of the group, and starts following it if necessary.
    private func use(_ id: GroupID, at now: Instant, _ state: inout State) {
        if state.groups[id] == nil {
            state.groups[id] = Group(
                source: StreamSource(self.cluster.replicasToFollow(in: id)), lastUsed: now)
        }
        state.groups[id]?.lastUsed = now
        if state.groups[id]?.follower == 0 { self.startFollowing(id, &state) }
    }

    private func startFollowing(_ id: GroupID, _ state: inout State) {
        state.lastFollower += 1
        let follower = state.lastFollower
        state.groups[id]?.follower = follower
        self.environment.loopRoles.background.spawn { await self.follow(id, as: follower) }
    }

    /// Switches to another replica, because the stream did not reach a reader's index in time.
    private func streamLags(_ group: GroupID) {
        let now = self.environment.now
        let isNew = self.state.withLock { state in
            guard let known = state.groups[group], known.lagsUntil.map({ $0 <= now }) ?? true
            else { return false }
            state.groups[group]?.lagsUntil = now + Self.lagTime
            state.groups[group]?.source.failed(at: now)
            self.startFollowing(group, &state)
            return true
        }
        if isNew { self.counters.streamsLagging.add() }
    }

    /// Long-polls for invalidations for as long as the group is in use.
    private func follow(_ group: GroupID, as follower: UInt64) async {
        while let (node, after) = self.nextPoll(about: group, follower) {
            var isAnswered = false
            do {
                let answer = try await self.cluster.follow(
                    group, after: after, at: node, on: self.environment.loopRoles.background,
                    deadline: self.environment.now + Self.followTimeout)
                switch answer {
                case .invalidations(let update):
                    self.heard(update, of: group)
                    isAnswered = true
                case .nothing: isAnswered = true
                case .refused: break
                }
            } catch {
                if case .shuttingDown = error { return self.stopFollowing(group, follower) }
                self.state.withLock { state in
                    guard state.groups[group]?.connected == node else { return }
                    state.groups[group]?.connected = nil
                    state.groups[group]?.wasInterrupted = true
                }
            }
            if isAnswered {
                let (wanted, through) = self.state.withLock { state in
                    state.groups[group]?.connected = node
                    return (state.groups[group]?.wanted, state.cache.through(group))
                }
                // Pause before the next poll, unless a reader needs more: see `batchTime`.
                if through > after, node != self.cluster.node,
                    self.cluster.nodes.count > PeerLimits.maxMeshNodes
                {
                    _ = await wanted?.wait(
                        for: through.next, atMost: Self.batchTime, on: self.cluster.loop)
                }
                continue
            }
            let now = self.environment.now
            self.state.withLock { state in
                guard state.groups[group]?.follower == follower else { return }
                state.groups[group]?.source.failed(at: now)
            }
            do { try await self.cluster.loop.sleep(for: Self.retryDelay) } catch {
                return self.stopFollowing(group, follower)
            }
        }
    }

    /// Returns the next poll's target, or `nil` if the group is idle or another task has taken
    /// over.
    private func nextPoll(
        about group: GroupID, _ follower: UInt64
    ) -> (node: NodeID, after: LogIndex)? {
        let now = self.environment.now
        let replicas = self.cluster.replicasToFollow(in: group)
        return self.state.withLock { state in
            guard var known = state.groups[group], known.follower == follower else { return nil }
            guard now - known.lastUsed < Self.idleTime else {
                state.groups[group]?.follower = 0
                state.groups[group]?.wasInterrupted = true
                return nil
            }
            // The group's membership may have changed.
            known.source.replicasChanged(to: replicas, at: now)
            let node = known.source.target(at: now)
            known.polled = node
            state.groups[group] = known
            return (node, state.cache.through(group))
        }
    }

    private func stopFollowing(_ group: GroupID, _ follower: UInt64) {
        self.state.withLock { state in
            if state.groups[group]?.follower == follower { state.groups[group]?.follower = 0 }
        }
    }

    private func heard(_ update: InvalidationUpdate, of group: GroupID) {
        let (wasReset, through, waiters, observers) = self.state.withLock { state in
            let wasReset = state.cache.apply(update, of: group)
            return (
                wasReset, state.cache.through(group), state.groups[group]?.waiters, state.observers
            )
        }
        for observer in observers { observer(update, group) }
        if wasReset { self.counters.streamResets.add() }
        waiters?.reached(through)
    }
}
