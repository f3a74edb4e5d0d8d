import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Telemetry

/// Remembers current versions of objects, and follows the streams of invalidations that keep them
/// valid.
///
/// The edge follows a group from the first use of one of its names until no request has used one
/// for a while. It follows the replica on its own node if that keeps up. `FollowedCache` decides
/// which versions are valid; this type asks, waits and delivers.
final class ObjectHeads: Sendable {
    /// How long a reader waits for the stream to reach its read index. After that the stream counts
    /// as lagging, and the reader asks the leader.
    private static let timeout: Duration = .milliseconds(100)
    /// How long readers do not wait for a lagging stream.
    private static let lagTime: Duration = .milliseconds(250)
    /// The replica holds the question open until it has news. This includes the way there and back.
    private static let followTimeout: Duration = .seconds(2)
    private static let pauseAfterError: Duration = .milliseconds(50)
    /// The edge stops following a group that no request has used for this long.
    private static let idleTime: Duration = .seconds(60)
    /// The time limit for one read index.
    private static let roundTimeout: Duration = .seconds(2)
    /// How often the edge confirms names that may be a little old, while requests use them.
    private static let renewalAge: Duration = .seconds(1)

    private typealias RoundWaiter = UnsafeContinuation<Result<LogIndex, ClusterError>, Never>

    private struct Group: Sendable {
        var rounds = SharedRounds<RoundWaiter>()
        var source: StreamSource
        let waiters = IndexWaiters()
        /// The number of the task that follows the group. An earlier task ends. 0: none.
        var follower: UInt64 = 0
        var lastUsed: Instant
        var lagsUntil: Instant?
        var isBeingRenewed = false
    }

    private struct State: Sendable {
        var cache: FollowedCache<ObjectName, CurrentObject>
        var groups: [GroupID: Group] = [:]
        var lastFollower: UInt64 = 0
        /// Gets all news, too.
        var observer: (@Sendable (InvalidationNews) -> Void)?
    }

    private let environment: any Environment
    private let cluster: ClusterClient
    private let counters: HeadCounters
    private let boundedAge: Duration
    private let state: Mutex<State>

    init(
        _ settings: ObjectAccessSettings, environment: any Environment, cluster: ClusterClient,
        counters: HeadCounters
    ) {
        self.environment = environment
        self.cluster = cluster
        self.counters = counters
        self.boundedAge = settings.boundedAge
        self.state = Mutex(
            State(cache: FollowedCache(capacityBytes: settings.headCacheBytes)))
    }

    // MARK: Names

    /// Returns the known version if it includes all writes that were acknowledged more than a few
    /// seconds ago.
    func foundLately(
        _ object: HashedObject, in group: GroupID, withContent: Bool
    ) -> CurrentObject? {
        let now = self.environment.now
        let (found, isDue) = self.state.withLock { state -> (CurrentObject?, Bool) in
            guard let confirmed = state.cache.knowsAll(of: group),
                now - confirmed < self.boundedAge,
                let found = state.cache.find(object.name, object.hashes, in: group)?.value,
                found.tellsContent || !withContent
            else { return (nil, false) }
            let isDue =
                now - confirmed >= Self.renewalAge
                && state.groups[group].map { !$0.isBeingRenewed } ?? false
            if isDue { state.groups[group]?.isBeingRenewed = true }
            return (found, isDue)
        }
        if isDue { self.cluster.loop.spawn { await self.renew(group) } }
        return self.counted(found)
    }

    /// Returns the known version if it is valid at this index or a later one. Waits a little for
    /// the stream to reach the index.
    func find(
        _ object: HashedObject, in group: GroupID, through index: LogIndex, withContent: Bool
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
            guard let found, found.value.tellsContent || !withContent else { break }
            if found.through >= index { return self.counted(found.value) }
            guard mayWait, !lags, let waiters else { break }
            guard await waiters.wait(for: index, atMost: Self.timeout, on: self.cluster.loop)
            else {
                self.streamLags(group)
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

    /// Remembers a version, unless it may have been invalidated meanwhile.
    ///
    /// - Returns: whether the version is valid, as far as this edge knows.
    @discardableResult
    func admit(
        _ current: CurrentObject, of object: HashedObject, in group: GroupID, readAt: LogIndex
    ) -> Bool {
        let isAdmitted = self.state.withLock { state in
            // A head without content must not replace one with content, which other readers need.
            if !current.tellsContent,
                let known = state.cache.find(object.name, object.hashes, in: group)?.value,
                known.tellsContent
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

    /// Whether this edge has a version that may still be valid. Begins to follow the group.
    func knows(_ object: HashedObject, in group: GroupID, withContent: Bool) -> Bool {
        let now = self.environment.now
        return self.state.withLock { state in
            self.use(group, at: now, &state)
            let found = state.cache.find(object.name, object.hashes, in: group)?.value
            return found.map { $0.tellsContent || !withContent } ?? false
        }
    }

    /// Has all news passed on, of the groups that this edge follows.
    func watch(_ observer: @escaping @Sendable (InvalidationNews) -> Void) {
        self.state.withLock { $0.observer = observer }
    }

    /// Follows a group for a while, whether requests use its names or not.
    func follow(_ group: GroupID) {
        let now = self.environment.now
        self.state.withLock { self.use(group, at: now, &$0) }
    }

    // MARK: Read indexes

    /// The read index of the group, from after the call began. All callers that wait share one
    /// question.
    func readIndex(
        of group: GroupID, deadline: Instant
    ) async throws(ClusterError) -> LogIndex {
        while true {
            let answer = await withUnsafeContinuation { (waiter: RoundWaiter) in
                let now = self.environment.now
                let mustAsk = self.state.withLock { state in
                    self.use(group, at: now, &state)
                    return state.groups[group]?.rounds.join(waiter) ?? false
                }
                if mustAsk { self.cluster.loop.spawn { await self.askForAll(of: group) } }
            }
            switch answer {
            case .success(let index): return index
            case .failure(let error):
                guard case .unavailable = error, self.environment.now < deadline,
                    !Task.isCancelled
                else { throw error }
            }
        }
    }

    private func askForAll(of group: GroupID) async {
        while self.state.withLock({ $0.groups[group]?.rounds.begin() ?? false }) {
            let asked = self.environment.now
            let answer: Result<LogIndex, ClusterError>
            do throws(ClusterError) {
                answer = .success(
                    try await self.cluster.readIndex(
                        of: group, deadline: asked + Self.roundTimeout))
            } catch { answer = .failure(error) }
            let served = self.state.withLock { state -> [RoundWaiter] in
                if case .success(let index) = answer {
                    state.cache.confirmed(index, askedAt: asked, of: group)
                }
                return state.groups[group]?.rounds.end() ?? []
            }
            for waiter in served { waiter.resume(returning: answer) }
        }
    }

    /// Asks for a read index and checks that the stream reaches it, for names that may be a little
    /// old.
    private func renew(_ group: GroupID) async {
        defer { self.state.withLock { $0.groups[group]?.isBeingRenewed = false } }
        let index: LogIndex
        do throws(ClusterError) {
            index = try await self.readIndex(
                of: group, deadline: self.environment.now + Self.roundTimeout)
        } catch { return }
        guard let waiters = self.state.withLock({ $0.groups[group]?.waiters }) else { return }
        if await !waiters.wait(for: index, atMost: Self.timeout, on: self.cluster.loop) {
            self.streamLags(group)
        }
    }

    // MARK: Streams

    /// Notes that a request uses the group, and begins to follow it.
    private func use(_ id: GroupID, at now: Instant, _ state: inout State) {
        if state.groups[id] == nil {
            state.groups[id] = Group(
                source: StreamSource(self.cluster.followable(in: id)), lastUsed: now)
        }
        state.groups[id]?.lastUsed = now
        if state.groups[id]?.follower == 0 { self.beginToFollow(id, &state) }
    }

    private func beginToFollow(_ id: GroupID, _ state: inout State) {
        state.lastFollower += 1
        let follower = state.lastFollower
        state.groups[id]?.follower = follower
        self.cluster.loop.spawn { await self.follow(id, as: follower) }
    }

    /// The stream has not reached a reader's index in time. Follows another replica.
    private func streamLags(_ group: GroupID) {
        let now = self.environment.now
        let isNew = self.state.withLock { state in
            guard let known = state.groups[group], known.lagsUntil.map({ $0 <= now }) ?? true
            else { return false }
            state.groups[group]?.lagsUntil = now + Self.lagTime
            state.groups[group]?.source.failed(at: now)
            self.beginToFollow(group, &state)
            return true
        }
        if isNew { self.counters.streamsLagging.add() }
    }

    /// Asks for news again after each answer, as long as requests use the group.
    private func follow(_ group: GroupID, as follower: UInt64) async {
        while let (node, after) = self.nextQuestion(about: group, follower) {
            var isAnswered = false
            do throws(CallError) {
                let answer = try await self.cluster.follow(
                    group, after: after, at: node,
                    deadline: self.environment.now + Self.followTimeout)
                switch answer {
                case .news(let news):
                    self.heard(news, of: group)
                    isAnswered = true
                case .nothing: isAnswered = true
                case .refused: break
                }
            } catch {
                if case .shuttingDown = error { return self.stopFollowing(group, follower) }
            }
            if isAnswered { continue }
            let now = self.environment.now
            self.state.withLock { state in
                guard state.groups[group]?.follower == follower else { return }
                state.groups[group]?.source.failed(at: now)
            }
            do { try await self.cluster.loop.sleep(for: Self.pauseAfterError) } catch {
                return self.stopFollowing(group, follower)
            }
        }
    }

    /// Returns nil if another task follows the group, or if no request uses it.
    private func nextQuestion(
        about group: GroupID, _ follower: UInt64
    ) -> (node: NodeID, after: LogIndex)? {
        let now = self.environment.now
        let replicas = self.cluster.followable(in: group)
        return self.state.withLock { state in
            guard var known = state.groups[group], known.follower == follower else { return nil }
            guard now - known.lastUsed < Self.idleTime else {
                state.groups[group]?.follower = 0
                return nil
            }
            // The voters change while the cluster runs.
            known.source.replicasChanged(to: replicas, at: now)
            let node = known.source.target(at: now)
            state.groups[group] = known
            return (node, state.cache.through(group))
        }
    }

    private func stopFollowing(_ group: GroupID, _ follower: UInt64) {
        self.state.withLock { state in
            if state.groups[group]?.follower == follower { state.groups[group]?.follower = 0 }
        }
    }

    private func heard(_ news: InvalidationNews, of group: GroupID) {
        let (wasReset, through, waiters, observer) = self.state.withLock { state in
            let wasReset = state.cache.heard(news, of: group)
            return (
                wasReset, state.cache.through(group), state.groups[group]?.waiters, state.observer
            )
        }
        observer?(news)
        if wasReset { self.counters.streamResets.add() }
        waiters?.reached(through)
    }
}
