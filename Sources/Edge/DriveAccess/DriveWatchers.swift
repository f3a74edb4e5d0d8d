import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// The requests that are waiting for drives to change. They are woken by the groups' invalidation
/// streams, so no request has to poll.
package final class DriveWatchers: Sendable {
    private struct State: Sendable {
        /// The watches of each drive, by their numbers.
        var watches: [NameHash: [UInt64: DriveWatch]] = [:]
        /// The number of entries that each tenant has in `watches`.
        var counts: [Tenant: Int] = [:]
        var lastNumber: UInt64 = 0
        /// The groups that own, or recently owned, the watched drives.
        var groups: Set<GroupID> = []
        var isSweeping = false

        /// Every watch, in an order that a simulation reproduces.
        var all: [DriveWatch] {
            self.watches.values.flatMap(\.values).sorted { $0.number < $1.number }
        }
    }

    /// The most drives that one tenant's requests may watch, counting each once per request.
    package static let maxPerTenant = 20_000
    /// The interval between sweeps, which bounds how late a wait can time out.
    private static let sweepPeriod: Duration = .seconds(1)
    /// The number of sweeps between lookups of the drives' groups.
    private static let sweepsPerRefresh = 5

    private let cluster: ClusterClient
    private let headCache: HeadCache
    private let state = Mutex(State())

    init(_ objects: ObjectAccess) {
        self.cluster = objects.metadata.cluster
        self.headCache = objects.headCache
        self.headCache.watch { [weak self] update, _ in self?.heard(update) }
    }

    /// Starts watching drives. Every later change is reported until the caller calls `end`.
    ///
    /// - Throws: `ClusterError` if a drive's group can't be determined before the deadline, or
    ///   `OverloadError` if the tenant watches too many drives.
    package func watch(_ drives: [BucketName], deadline: Instant) async throws -> DriveWatch {
        var groups = Set<GroupID>()
        for drive in drives {
            groups.insert(try await self.cluster.owner(of: drive.slot, deadline: deadline))
        }
        let hashes = drives.map { (NameHash(changesOf: $0), $0) }
        let (watch, mustSweep) = try self.state.withLock { state in
            state.lastNumber += 1
            let watch = DriveWatch(state.lastNumber, Dictionary(hashes) { first, _ in first })
            let count = state.counts[watch.tenant, default: 0] + watch.drives.count
            guard count <= Self.maxPerTenant else { throw OverloadError(.connections) }
            state.counts[watch.tenant] = count
            for hash in watch.drives.keys {
                state.watches[hash, default: [:]][watch.number] = watch
            }
            state.groups.formUnion(groups)
            defer { state.isSweeping = true }
            return (watch, !state.isSweeping)
        }
        for group in groups.sorted() { self.headCache.follow(group) }
        if mustSweep { self.cluster.environment.loopRoles.background.spawn { await self.sweep() } }
        return watch
    }

    /// Stops a watch.
    package func end(_ watch: DriveWatch) {
        self.state.withLock { state in
            for hash in watch.drives.keys {
                guard state.watches[hash]?.removeValue(forKey: watch.number) != nil else { return }
                state.counts[watch.tenant]? -= 1
                if state.watches[hash]?.isEmpty == true { state.watches[hash] = nil }
            }
            if state.counts[watch.tenant] == 0 { state.counts[watch.tenant] = nil }
        }
    }

    /// Wakes every watch, so that its request notices that the edge is shutting down.
    package func wakeAll() {
        for watch in self.state.withLock({ $0.all }) {
            watch.changed(nil)
        }
    }

    private func heard(_ update: InvalidationUpdate) {
        let due = self.state.withLock { state -> [(DriveWatch, BucketName?)] in
            guard !state.watches.isEmpty else { return [] }
            guard case .names(let names, _, _) = update,
                !names.contains(where: { $0.hash == .everything })
            else { return state.all.map { ($0, nil) } }
            var seen = Set<NameHash>()
            return names.filter { seen.insert($0.hash).inserted }.flatMap { name in
                (state.watches[name.hash] ?? [:]).values.sorted { $0.number < $1.number }.map {
                    ($0, $0.drives[name.hash])
                }
            }
        }
        for (watch, drive) in due { watch.changed(drive) }
    }

    /// Times out expired waits and keeps following the groups, until no watches remain.
    private func sweep() async {
        for round in 1... {
            do { try await self.cluster.loop.sleep(for: Self.sweepPeriod) } catch { break }
            let watches = self.state.withLock { $0.all }
            let now = self.cluster.loop.now
            for watch in watches { watch.expire(at: now) }
            if round.isMultiple(of: Self.sweepsPerRefresh) { await self.refreshGroups(watches) }
            for group in self.state.withLock({ $0.groups }).sorted() {
                self.headCache.follow(group)
            }
            let isOver = self.state.withLock { state in
                if state.watches.isEmpty {
                    state.isSweeping = false
                    state.groups = []
                }
                return state.watches.isEmpty
            }
            if isOver { return }
        }
        self.state.withLock { $0.isSweeping = false }
    }

    /// Looks up the drives' groups again, since slots may have moved.
    private func refreshGroups(_ watches: [DriveWatch]) async {
        var groups: Set<GroupID> = []
        for slot in Set(watches.flatMap { $0.drives.values.map(\.slot) }).sorted() {
            do throws(ClusterError) {
                groups.insert(
                    try await self.cluster.owner(
                        of: slot, deadline: self.cluster.loop.now + Self.sweepPeriod))
            } catch {
                // The next refresh retries.
            }
        }
        self.state.withLock { $0.groups.formUnion(groups) }
    }
}

/// One request's subscription to changes of drives.
@Memberwise package final class DriveWatch: Sendable {
    private struct State: Sendable {
        /// The drives that may have changed since the last call to `next`.
        var due: Set<BucketName> = []
        var waiter: UnsafeContinuation<Void, Never>?
        var until = Instant(nanoseconds: 0)
        var action: (@Sendable () -> Void)?
    }

    @Label("_") let number: UInt64
    let tenant = TenantContext.current.tenant
    @Label("_") let drives: [NameHash: BucketName]
    private let state = Mutex(State())

    /// Returns the drives that may have changed since the last call. If there are none, waits for a
    /// change until about `deadline`.
    package func next(until deadline: Instant) async -> Set<BucketName> {
        await withUnsafeContinuation { (waiter: UnsafeContinuation<Void, Never>) in
            let isDue = self.state.withLock { state in
                guard state.due.isEmpty else { return true }
                state.waiter = waiter
                state.until = deadline
                return false
            }
            if isDue { waiter.resume() }
        }
        return self.state.withLock { exchange(&$0.due, with: []) }
    }

    /// Calls `action` after the next change, or immediately if there has been one since the last
    /// call to `next`.
    package func onChange(_ action: @escaping @Sendable () -> Void) {
        let isDue = self.state.withLock { state in
            if state.due.isEmpty { state.action = action }
            return !state.due.isEmpty
        }
        if isDue { action() }
    }

    /// Records a change to `drive`, or to all drives if it is `nil`.
    func changed(_ drive: BucketName?) {
        let (waiter, action) = self.state.withLock { state in
            if let drive {
                state.due.insert(drive)
            } else {
                state.due.formUnion(self.drives.values)
            }
            return (state.waiter.take(), state.action.take())
        }
        waiter?.resume()
        action?()
    }

    func expire(at now: Instant) {
        let waiter = self.state.withLock { $0.until <= now ? $0.waiter.take() : nil }
        waiter?.resume()
    }
}
