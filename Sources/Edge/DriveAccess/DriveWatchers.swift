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
        var watches: [NameHash: [UInt64: DriveWatch]] = [:]
        /// The entries that each watch has in `watches`.
        var hashes: [UInt64: Set<NameHash>] = [:]
        /// The number of entries that each tenant has in `watches`.
        var counts: [Tenant: Int] = [:]
        var history = InvalidationTimes()
        /// The groups that have watches, with a time up to which those have missed nothing.
        var groups: [GroupID: Instant] = [:]
        var isSweeping = false

        /// Returns the watches in an order that a simulation reproduces.
        func watches(of hash: NameHash) -> [DriveWatch] {
            self.watches[hash]?.values.sorted { $0.number < $1.number } ?? []
        }

        /// Replaces a watch's entries, and returns the new ones.
        mutating func set(_ hashes: Set<NameHash>, of watch: DriveWatch) -> Set<NameHash> {
            let old = self.hashes[watch.number] ?? []
            self.hashes[watch.number] = hashes.isEmpty ? nil : hashes
            let count = self.counts[watch.tenant, default: 0] + hashes.count - old.count
            self.counts[watch.tenant] = count == 0 ? nil : count
            for hash in old.subtracting(hashes) {
                self.watches[hash]?[watch.number] = nil
                if self.watches[hash]?.isEmpty == true { self.watches[hash] = nil }
            }
            let added = hashes.subtracting(old)
            for hash in added { self.watches[hash, default: [:]][watch.number] = watch }
            return added
        }
    }

    /// The most topics and groups that one tenant's listeners may watch, counted for each listener.
    package static let maxPerTenant = 50_000
    /// So many listeners per client loop may arrive, and as many be woken, in each `turnTime`.
    package static let turnsPerLoop = 25
    private static let turnTime: Duration = .milliseconds(25)
    /// Listeners beyond these are refused at once, since a waiting request has a large task.
    private static let maxArrivals = 500
    private static let arrivalTimeout: Duration = .seconds(2)
    private static let sweepPeriod: Duration = .seconds(1)
    /// How far a stream may lag before its listeners ask for themselves. With `sweepPeriod`, it is
    /// within the 5 seconds that P2 allows an edge that is cut off.
    private static let maxLag: Duration = .seconds(3)

    private let cluster: ClusterClient
    private let headCache: HeadCache
    private let arrivals: FairBudget
    private let wakeups: FairBudget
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
        guard let ticket = await self.arrivals.take(1, on: loop, by: deadline) else {
            throw OverloadError(.connections)
        }
        self.endTurn(ticket, of: self.arrivals)
    }

    /// Returns a watch without topics, for the current tenant.
    package func makeWatch() -> DriveWatch {
        DriveWatch(self.lastNumber.add(1, ordering: .relaxed).newValue, of: self)
    }

    /// Wakes every watch at once, so that its request notices that the edge is shutting down.
    package func wakeAll() {
        let watches = self.state.withLock { state in
            state.groups.keys.sorted().flatMap { state.watches(of: NameHash(everythingIn: $0)) }
        }
        for watch in watches { watch.wake() }
    }

    // MARK: For watches

    func subscribe(
        _ watch: DriveWatch, to topics: [WatchTopic], since start: Instant, deadline: Instant
    ) async throws {
        var starts: [NameHash: Instant] = [:]
        var groups = Set<GroupID>()
        for topic in topics {
            let group = try await self.cluster.owner(of: topic.slot, deadline: deadline)
            groups.insert(group)
            for hash in [topic.hash, NameHash(everythingIn: group)] {
                starts[hash] = min(starts[hash] ?? start, start + topic.maxAge * -1)
            }
        }
        let (hashes, now) = (Set(starts.keys), self.cluster.environment.now)
        let (missed, mustSweep) = try self.state.withLock { state -> (Set<NameHash>, Bool) in
            let growth = hashes.count - (state.hashes[watch.number]?.count ?? 0)
            guard state.counts[watch.tenant, default: 0] + growth <= Self.maxPerTenant else {
                throw OverloadError(.connections)
            }
            let (added, history) = (state.set(hashes, of: watch), state.history)
            for group in groups where state.groups[group] == nil { state.groups[group] = now }
            let missed = added.filter { history.contains($0, since: starts[$0] ?? start) }
            return (missed, !exchange(&state.isSweeping, with: true))
        }
        for group in groups.sorted() { self.headCache.follow(group) }
        if mustSweep { self.cluster.environment.loopRoles.background.spawn { await self.sweep() } }
        let isReset = groups.contains { missed.contains(NameHash(everythingIn: $0)) }
        if isReset { watch.changed(nil) }
        for hash in missed { watch.changed(hash) }
    }

    func unsubscribe(_ watch: DriveWatch) { _ = self.state.withLock { $0.set([], of: watch) } }

    /// Wakes a watch when it is its tenant's turn.
    func enqueue(_ watch: DriveWatch) {
        let ticket = self.wakeups.newTicket()
        self.wakeups.claim(1, as: ticket, for: watch.tenant) {
            watch.wake()
            self.endTurn(ticket, of: self.wakeups)
        }
    }

    /// A turn ends by the clock. If it lasted until the listener had responded, a few clients that
    /// don't read could hold all turns.
    private func endTurn(_ ticket: FairBudget.Ticket, of budget: FairBudget) {
        let loop = self.cluster.environment.loopRoles.background
        loop.spawn {
            do { try await loop.sleep(for: Self.turnTime) } catch { return }
            budget.release(ticket)
        }
    }

    // MARK: Streams

    private func heard(_ update: InvalidationUpdate, of group: GroupID) {
        let (all, now) = (NameHash(everythingIn: group), self.cluster.environment.now)
        var hashes = [all]
        if case .names(let names, _, _) = update {
            hashes = names.map { $0.hash == .everything ? all : $0.hash }
        }
        let due = self.state.withLock { state -> [(DriveWatch, NameHash?)] in
            var (due, seen) = ([(DriveWatch, NameHash?)](), Set<NameHash>())
            for hash in hashes {
                state.history.record(hash, at: now)
                guard state.watches[hash] != nil, seen.insert(hash).inserted else { continue }
                for watch in state.watches(of: hash) {
                    due.append((watch, hash == all ? nil : hash))
                }
            }
            return due
        }
        for (watch, hash) in due { watch.changed(hash) }
    }

    /// Confirms that each group's stream is current, until no watches remain. Silence proves
    /// nothing: a stream that has broken off would hide a revocation.
    private func sweep() async {
        while true {
            do { try await self.cluster.loop.sleep(for: Self.sweepPeriod) } catch { return }
            let groups = self.state.withLock { state -> [GroupID] in
                let groups = state.groups.keys.sorted()
                for group in groups where state.watches[NameHash(everythingIn: group)] == nil {
                    state.groups[group] = nil
                }
                state.isSweeping = !state.groups.isEmpty
                return state.groups.keys.sorted()
            }
            guard !groups.isEmpty else { return }
            for group in groups {
                let confirmed = self.headCache.confirmedTime(of: [group])
                let now = self.cluster.environment.now
                let doubtful = self.state.withLock { state -> [DriveWatch] in
                    guard let known = state.groups[group] else { return [] }
                    let current = max(known, confirmed ?? known)
                    state.groups[group] = current
                    guard now - current >= Self.maxLag else { return [] }
                    state.groups[group] = now
                    return state.watches(of: NameHash(everythingIn: group))
                }
                for watch in doubtful { watch.changed(nil) }
            }
        }
    }
}
