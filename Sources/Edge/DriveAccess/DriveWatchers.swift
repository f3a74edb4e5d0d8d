import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// Wakes an edge's listeners, its long polls and WebSockets, when what they have read changes.
///
/// A listener reads, and then watches the `WatchTopic`s of what it has read. The groups'
/// invalidation streams wake it, and it checks its credential and reads again. So an idle listener
/// costs nothing, and a late wakeup delays a notification but never reveals one. See
/// ops/design/listeners.md.
package final class DriveWatchers: Sendable {
    private struct State: Sendable {
        /// The watches of each topic and group, by their numbers.
        var watches: [InvalidationTarget: [UInt64: DriveWatch]] = [:]
        /// The entries that each watch has in `watches`, and what it counts in `counts`.
        var entries: [UInt64: (targets: Set<InvalidationTarget>, count: Int)] = [:]
        /// How much of `maxPerTenant` each tenant uses.
        var counts: [Tenant: Int] = [:]
        var history = InvalidationTimes()
        /// The groups that have watches, with a time up to which those have missed nothing.
        var groups: [GroupID: Instant] = [:]
        var isSweeping = false
        /// The broadcasts to all users for which listeners were last woken.
        var broadcasts: [VersionID] = []
        var mayHaveBroadcast = false

        /// Returns the watches in an order that a simulation reproduces.
        func watches(of target: InvalidationTarget) -> [DriveWatch] {
            self.watches[target]?.values.sorted { $0.number < $1.number } ?? []
        }

        /// Replaces a watch's entries, and returns the new ones.
        mutating func set(
            _ targets: Set<InvalidationTarget>, counting count: Int, of watch: DriveWatch
        ) -> Set<InvalidationTarget> {
            let old = self.entries[watch.number] ?? (targets: [], count: 0)
            self.entries[watch.number] = targets.isEmpty ? nil : (targets: targets, count: count)
            let total = self.counts[watch.tenant, default: 0] + count - old.count
            self.counts[watch.tenant] = total == 0 ? nil : total
            for target in old.targets.subtracting(targets) {
                self.watches[target]?[watch.number] = nil
                if self.watches[target]?.isEmpty == true { self.watches[target] = nil }
            }
            let added = targets.subtracting(old.targets)
            for target in added { self.watches[target, default: [:]][watch.number] = watch }
            return added
        }
    }

    /// The most topics and groups that one tenant's listeners may watch, counted for each listener.
    /// A topic counts for each item that has it, since the listener stores it as often.
    package static let maxPerTenant = 50_000
    private static let broadcasts = InvalidationTarget.name(WatchTopic.broadcasts.hash)
    /// So many listeners per client loop may arrive, and as many be woken, in each `turnTime`.
    package static let turnsPerLoop = 25
    private static let turnTime: Duration = .milliseconds(25)
    /// Listeners beyond these are refused at once, since a waiting request has a large task.
    private static let maxArrivals = 500
    private static let arrivalTimeout: Duration = .seconds(2)
    private static let sweepPeriod: Duration = .seconds(1)
    /// How far a stream may lag before its listeners ask for themselves.
    ///
    /// With `sweepPeriod`, it is within the 5 seconds that an edge which is cut off may take to
    /// notice a revocation (P2 in ops/reference/promises.md).
    private static let maxLag: Duration = .seconds(3)

    private let cluster: ClusterClient
    private let headCache: HeadCache
    private let arrivals: FairBudget
    let wakeups: FairBudget
    private let lastNumber = Atomic<UInt64>(0)
    private let state = Mutex(State())

    init(_ objects: ObjectAccess) {
        self.cluster = objects.metadata.cluster
        self.headCache = objects.headCache
        let turns = Self.turnsPerLoop * objects.environment.loopRoles.clients.count
        self.arrivals = FairBudget(.connections, capacity: turns, maxWaiting: Self.maxArrivals)
        self.wakeups = FairBudget(capacity: turns)
        self.headCache.watch { [weak self] update, group in self?.heard(update, of: group) }
    }

    /// Waits for a new listener's turn, so that those of a dead edge don't crowd out requests.
    ///
    /// - Throws: `OverloadError` if too many are waiting.
    package func admit(on loop: any EventLoop) async throws {
        let deadline = loop.now + Self.arrivalTimeout
        guard let permit = await self.arrivals.take(1, on: loop, by: deadline) else {
            throw OverloadError(.connections)
        }
        self.endTurn(permit, of: self.arrivals)
    }

    /// Returns a watch without topics, for the current tenant.
    package func makeWatch() -> DriveWatch {
        DriveWatch(self.lastNumber.add(1, ordering: .relaxed).newValue, of: self)
    }

    /// Wakes every watch at once, so that its request notices that the edge is shutting down.
    package func wakeAll() {
        let watches = self.state.withLock { state in
            state.groups.keys.sorted().flatMap { state.watches(of: .group($0)) }
        }
        for watch in watches { watch.wake() }
    }

    // MARK: For watches

    func subscribe(
        _ watch: DriveWatch, to topics: [WatchTopic], since start: Instant, deadline: Instant
    ) async throws {
        var starts: [InvalidationTarget: Instant] = [:]
        var owners: [Slot: GroupID] = [:]
        for topic in topics {
            var targets = [InvalidationTarget.name(topic.hash)]
            // Otherwise trouble in the group of the broadcasts would wake everybody.
            if targets[0] != Self.broadcasts {
                if owners[topic.slot] == nil {
                    let group = try await self.cluster.owner(of: topic.slot, deadline: deadline)
                    owners[topic.slot] = group
                }
                if let group = owners[topic.slot] { targets.append(.group(group)) }
            }
            for target in targets {
                starts[target] = min(starts[target] ?? start, start + topic.maxAge * -1)
            }
        }
        let (groups, now) = (Set(owners.values).sorted(), self.cluster.environment.now)
        let (targets, count) = (Set(starts.keys), topics.count + groups.count)
        let (missed, mustSweep) = try self.state.withLock {
            state -> (Set<InvalidationTarget>, Bool) in
            let growth = count - (state.entries[watch.number]?.count ?? 0)
            guard state.counts[watch.tenant, default: 0] + growth <= Self.maxPerTenant else {
                throw OverloadError(.connections)
            }
            let (added, history) = (state.set(targets, counting: count, of: watch), state.history)
            for group in groups where state.groups[group] == nil { state.groups[group] = now }
            // A change between the listener's read and this subscription has found no watch to
            // wake. `history` remembers it, or the listener would sleep until the next change.
            let missed = added.filter { history.contains($0, since: starts[$0] ?? start) }
            return (missed, !exchange(&state.isSweeping, with: true))
        }
        for group in groups { self.headCache.follow(group) }
        if mustSweep { self.cluster.environment.loopRoles.background.spawn { await self.sweep() } }
        if !missed.isEmpty { watch.changed(Array(missed)) }
    }

    func unsubscribe(_ watch: DriveWatch) {
        _ = self.state.withLock { $0.set([], counting: 0, of: watch) }
    }

    /// Wakes a watch when it is its tenant's turn.
    func enqueue(_ watch: DriveWatch, as permit: FairBudget.Permit) {
        self.wakeups.demand(1, as: permit, for: watch.tenant) {
            watch.wake()
            self.endTurn(permit, of: self.wakeups)
        }
    }

    /// A turn ends by the clock. If it lasted until the listener had responded, a few clients that
    /// don't read could hold all turns.
    private func endTurn(_ permit: FairBudget.Permit, of budget: FairBudget) {
        let loop = self.cluster.environment.loopRoles.background
        loop.spawn {
            do { try await loop.sleep(for: Self.turnTime) } catch { return }
            budget.release(permit)
        }
    }

    // MARK: Streams

    private func heard(_ update: InvalidationUpdate, of group: GroupID) {
        let targets = update.targets(in: group)
        if targets.contains(Self.broadcasts) || targets.contains(.group(group)) {
            self.state.withLock { $0.mayHaveBroadcast = true }
        }
        self.wake(targets.filter { $0 != Self.broadcasts })
    }

    private func wake(_ targets: [InvalidationTarget]) {
        let now = self.cluster.environment.now
        let due = self.state.withLock { state -> [(DriveWatch, InvalidationTarget)] in
            var (due, seen) = ([(DriveWatch, InvalidationTarget)](), Set<InvalidationTarget>())
            for target in targets {
                state.history.record(target, at: now)
                guard state.watches[target] != nil, seen.insert(target).inserted else { continue }
                for watch in state.watches(of: target) { due.append((watch, target)) }
            }
            return due
        }
        for (watch, target) in due { watch.changed([target]) }
    }

    /// Wakes the listeners of the broadcasts if those have really changed. The invalidation
    /// alone won't do, since any user can write a key with the same hash.
    private func checkBroadcasts() async {
        guard self.state.withLock({ $0.watches[Self.broadcasts] != nil }) else { return }
        // This keeps their group's stream open.
        if let group = self.cluster.group(owning: UserName.everyone.slot) {
            _ = self.headCache.confirmedTime(of: [group])
        }
        guard self.state.withLock({ exchange(&$0.mayHaveBroadcast, with: false) }) else {
            return
        }
        let deadline = self.cluster.environment.now + Self.sweepPeriod
        do {
            let result = try await self.cluster.query(InboxQuery(of: .everyone), deadline: deadline)
            let ids = result.found?.entries.map(\.id) ?? []
            guard self.state.withLock({ exchange(&$0.broadcasts, with: ids) }) != ids else {
                return
            }
            // The clients may ask any edge next, so all cached copies must have expired.
            try await self.cluster.loop.sleep(for: DriveAccess.broadcastLifetime)
            self.wake([Self.broadcasts])
        } catch { self.state.withLock { $0.mayHaveBroadcast = true } }
    }

    /// Confirms that each group's stream is current, until no watches remain. Silence proves
    /// nothing: a stream that has broken off would hide a revocation.
    private func sweep() async {
        while true {
            do { try await self.cluster.loop.sleep(for: Self.sweepPeriod) } catch { return }
            let groups = self.state.withLock { state -> [GroupID] in
                let groups = state.groups.keys.sorted()
                for group in groups where state.watches[.group(group)] == nil {
                    state.groups[group] = nil
                }
                state.isSweeping = !state.groups.isEmpty
                return state.groups.keys.sorted()
            }
            guard !groups.isEmpty else { return }
            self.cluster.environment.loopRoles.background.spawn { await self.checkBroadcasts() }
            for group in groups {
                let confirmed = self.headCache.confirmedTime(of: [group])
                let now = self.cluster.environment.now
                let doubtful = self.state.withLock { state -> [DriveWatch] in
                    guard let known = state.groups[group] else { return [] }
                    let current = max(known, confirmed ?? known)
                    state.groups[group] = current
                    guard now - current >= Self.maxLag else { return [] }
                    state.groups[group] = now
                    return state.watches(of: .group(group))
                }
                for watch in doubtful { watch.changed([.group(group)]) }
            }
        }
    }
}
