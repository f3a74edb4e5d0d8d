import ClusterClient
import IORuntime
import Primitives
import Synchronization

/// A read-through cache of metadata whose entries expire after a fixed time.
///
/// Concurrent misses for a key share one load. Once an entry is older than `refreshAge`, one caller
/// reloads it while the others use the cached value, so a hot entry never expires.
///
/// A load may wait in its tenant's queue, so other tenants don't join it. A cache of one entry has
/// the same value for everybody, which the system loads.
///
/// `valueOrStale` reloads a hot entry in the background instead. If metadata is unavailable, it
/// serves a stale value, up to `maxStaleAge`.
///
/// Each value keeps what its load has read, and adds that to the `Basis` of every task that uses
/// it.
///
/// Every request makes several lookups, and generic code is slow across modules unless it is
/// specialized. So the methods are inlinable, which takes effect only in a public class.
public final class TTLCache<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    @usableFromInline typealias Outcome = Result<Loaded, any Error>
    /// Receives `nil` if the loading caller was cancelled or lost access. A waiter then loads.
    @usableFromInline typealias Waiter = UnsafeContinuation<Outcome?, Never>

    @usableFromInline struct Loaded: Sendable {
        /// The value, or `nil` if the key doesn't exist.
        @usableFromInline let value: Value?
        @usableFromInline let reads: LoadedReads

        /// Returns the value to a task, which now depends on what the load has read.
        @inlinable func use() -> Value? {
            self.reads.note()
            return self.value
        }
    }

    @usableFromInline struct Entry: Sendable {
        @usableFromInline let loaded: Loaded
        @inlinable var value: Value? { self.loaded.value }
        /// When the load began. The value may be that old.
        @usableFromInline let loadedAt: Instant
        /// When the last load was attempted, even if it failed.
        @usableFromInline var attemptedAt: Instant
        /// Whether its lifetime has been cut short since then.
        @usableFromInline var isExpired = false
        @usableFromInline let sizeBytes: Int
        /// The name of the tenant that the entry is charged to.
        @usableFromInline let owner: String
        /// Rises with each entry that is stored.
        @usableFromInline let number: UInt64

        @usableFromInline init(
            _ loaded: Loaded, loadedAt: Instant, sizeBytes: Int, owner: String, number: UInt64
        ) {
            self.owner = owner
            self.number = number
            self.sizeBytes = sizeBytes
            self.loaded = loaded
            self.loadedAt = loadedAt
            self.attemptedAt = loadedAt
        }

        @inlinable func use() -> Value? {
            self.loaded.reads.noteForHit()
            return self.value
        }
    }

    /// A load in progress, which one caller performs and others wait for.
    @usableFromInline struct Load: Sendable {
        @usableFromInline let number: UInt64
        /// When the loading caller gives up.
        @usableFromInline let deadline: Instant
        let tenant: Tenant
        @usableFromInline var waiters: [Waiter] = []
        /// Whether the key was invalidated during the load, so that the result may be stale.
        @usableFromInline var isOutdated = false

        @usableFromInline var mayBeJoined: Bool {
            !self.isOutdated && [.system, TenantContext.current.tenant].contains(self.tenant)
        }

        @usableFromInline init(number: UInt64, deadline: Instant, isSystem: Bool) {
            self.tenant = isSystem ? .system : TenantContext.current.tenant
            self.number = number
            self.deadline = deadline
        }
    }

    @usableFromInline struct State: Sendable {
        @usableFromInline var cached: [Key: Entry] = [:]
        @usableFromInline var negativeKeys: Set<Key> = []
        @usableFromInline var sizeBytes = 0
        /// The loads in progress. A key has several if a caller couldn't join the earlier ones.
        @usableFromInline var loading: [Key: [Load]] = [:]
        @usableFromInline var loads: UInt64 = 0
        @usableFromInline var stores: UInt64 = 0

        @usableFromInline init() {}

        @inlinable mutating func remove(_ key: Key) {
            self.sizeBytes -= self.cached.removeValue(forKey: key)?.sizeBytes ?? 0
            self.negativeKeys.remove(key)
        }
    }

    @usableFromInline enum Lookup {
        case cached(Entry)
        case fetch(load: UInt64)
        case wait(load: UInt64, until: Instant)
    }

    /// What an entry with a short key takes in the table.
    @usableFromInline static var entryBytes: Int { 128 }

    @usableFromInline let maxBytes: Int
    @usableFromInline let lifetime: Duration
    @usableFromInline let refreshAge: Duration
    @usableFromInline let maxStaleAge: Duration
    @usableFromInline let maxEntries: Int
    @usableFromInline let maxNegativeEntries: Int
    @usableFromInline let sizeBytes: @Sendable (Value) -> Int
    @usableFromInline let owner: @Sendable (Value) -> String?
    @usableFromInline let state = Mutex(State())

    /// Creates an empty cache.
    ///
    /// - Parameters:
    ///   - lifetime: How long a value is served without reloading. If zero, every call loads.
    ///   - refreshAge: The age at which one caller reloads. Defaults to half of `lifetime`.
    ///   - maxStaleAge: The maximum age of a value that is served while metadata is unavailable.
    ///   - maxEntries: The number of values at which some are evicted.
    ///   - maxNegativeEntries: The maximum number of missing keys to cache. Use 0 if a new value
    ///     must be visible immediately.
    ///   - maxBytes: The total size at which some values are evicted.
    ///   - sizeBytes: Estimates a value's memory. Pass it if users can make values large.
    ///   - owner: Names the tenant that a value is charged to, by default the one that first loads
    ///     it. Pass it if values are loaded before their request is authenticated.
    package init(
        lifetime: Duration, refreshAge: Duration? = nil, maxStaleAge: Duration = .zero,
        maxEntries: Int, maxNegativeEntries: Int = 0, maxBytes: Int = 16 << 20,
        sizeBytes: @escaping @Sendable (Value) -> Int = { _ in 0 },
        owner: @escaping @Sendable (Value) -> String? = { _ in nil }
    ) {
        self.sizeBytes = sizeBytes
        self.owner = owner
        self.maxBytes = maxBytes
        self.lifetime = lifetime
        self.refreshAge = refreshAge ?? lifetime / 2
        self.maxStaleAge = max(lifetime, maxStaleAge)
        self.maxEntries = maxEntries
        self.maxNegativeEntries = maxNegativeEntries
    }

    /// Returns the cached value or the result of `fetch`, which is `nil` if the key doesn't exist.
    ///
    /// - Parameters:
    ///   - deadline: When `fetch` gives up.
    ///   - bypassCache: Whether the value must come from a load that begins after this call.
    ///   - acceptsEarlierLoad: Whether a bypass is content with a load that is in progress.
    /// - Throws: The error of `fetch`, or of the shared load that this call joined.
    @inlinable public func value(
        _ key: Key, in environment: any Environment, deadline: Instant, bypassCache: Bool = false,
        acceptsEarlierLoad: Bool = false, fetch: () async throws -> Value?
    ) async throws -> Value? {
        // A miss from a load that began before this call may already be out of date.
        var acceptsAbsence = false
        var mustLoad = bypassCache
        let needsNewLoad = bypassCache && !acceptsEarlierLoad
        // An earlier load is still awaited, so that all who arrive during it share the next one.
        let lastUnusableLoad = needsNewLoad ? self.state.withLock { $0.loads } : 0
        // Set for the one retry, which must not depend on another caller that is in a hurry.
        var minDeadline: Instant?
        let isSystem = self.maxEntries == 1
        self.expireIfChanged(key)
        while true {
            let now = environment.now
            switch self.find(
                key, at: now, deadline: deadline, minDeadline: minDeadline, mustLoad: mustLoad,
                isSystem: isSystem)
            {
            case .cached(let entry): return entry.use()
            case .wait(let load, let end):
                switch await self.wait(for: load, of: key) {
                case .success(let loaded)?:
                    if load > lastUnusableLoad, loaded.value != nil || acceptsAbsence {
                        return loaded.use()
                    }
                case .failure(let failure)?:
                    // The load may have run out of time, even shortly before its deadline.
                    let failedAt = environment.now
                    guard max(failedAt, end) < deadline, minDeadline == nil else {
                        throw Self.noting(failure)
                    }
                    minDeadline = failedAt + (deadline - failedAt) / 2
                    continue
                case nil: break
                }
                acceptsAbsence = true
                mustLoad = needsNewLoad
            case .fetch(let load):
                do {
                    let loaded = try await Self.load(at: now) {
                        try await Self.run(asSystem: isSystem, fetch)
                    }
                    self.end(load, of: key, .success(loaded), startedAt: now)
                    return loaded.use()
                } catch {
                    self.end(
                        load, of: key, Self.concernsOnlyCaller(error) ? nil : .failure(error),
                        startedAt: now)
                    // After a failed refresh, the cached value stays valid for its lifetime.
                    if !bypassCache, let cached = self.valid(key, at: environment.now) {
                        return cached.use()
                    }
                    throw Self.noting(error)
                }
            }
        }
    }

    /// Like `value`, but falls back on a value no older than `maxStaleAge` if metadata doesn't
    /// respond within 500 ms. During the first 500 ms after a refresh is due, it doesn't wait at
    /// all (stale-while-revalidate, RFC 5861).
    ///
    /// - Parameters:
    ///   - deadline: The deadline for the load if there is no stale value.
    ///   - isUnavailable: Whether an error means that metadata didn't respond.
    /// - Throws: The error of `fetch`, if it is another error or there is no stale value.
    @inlinable public func valueOrStale(
        _ key: Key, in environment: any Environment, deadline: Instant,
        isUnavailable: @escaping @Sendable (any Error) -> Bool = { _ in true },
        fetch: @escaping @Sendable (_ deadline: Instant) async throws -> Value?
    ) async throws -> Value? {
        let now = environment.now
        self.expireIfChanged(key)
        let cached = self.valid(key, at: now).flatMap { $0.value == nil ? nil : $0 }
        if let cached, now - cached.attemptedAt < self.refreshAge { return cached.use() }
        let timeout = now + MetadataOutage.timeout
        let fetchOrPostpone = { @Sendable (end: Instant) async throws -> Value? in
            do { return try await fetch(end) } catch {
                // Spare other callers the wait until the next refresh is due.
                if isUnavailable(error) { self.postponeRefresh(of: key, at: environment.now) }
                throw error
            }
        }
        if let cached, now - cached.attemptedAt < self.refreshAge + MetadataOutage.timeout {
            guard
                case .fetch(let load) = self.find(
                    key, at: now, deadline: timeout, mustLoad: false, isSystem: true)
            else { return cached.use() }
            // A spawned task works for the system, so all tenants may join this load.
            environment.loopRoles.background.spawn {
                let outcome: Outcome
                do {
                    outcome = .success(
                        try await Self.load(at: now) { try await fetchOrPostpone(timeout) })
                } catch {
                    outcome = .failure(error)
                }
                self.end(load, of: key, outcome, startedAt: now)
            }
            return cached.use()
        }
        if self.stale(key, at: now) != nil {
            let end = min(deadline, timeout)
            do {
                // Otherwise a tenant could keep a stale value in use by making its own load fail.
                return try await Self.run(asSystem: true) {
                    try await self.value(key, in: environment, deadline: end) {
                        try await fetchOrPostpone(end)
                    }
                }
            } catch let error where isUnavailable(error) {
                if let last = self.stale(key, at: environment.now) { return last.use() }
                if environment.now >= deadline { throw error }
            }
        }
        return try await self.value(key, in: environment, deadline: deadline) {
            try await fetchOrPostpone(deadline)
        }
    }

    /// Loads the value unless it is younger than `refreshAge`, so that the next lookup isn't stale.
    ///
    /// - Throws: The error of `fetch`.
    package func revalidate(
        _ key: Key, in environment: any Environment, deadline: Instant,
        fetch: () async throws -> Value?
    ) async throws {
        let now = environment.now
        if let cached = self.valid(key, at: now), now - cached.loadedAt < self.refreshAge { return }
        _ = try await self.value(
            key, in: environment, deadline: deadline, bypassCache: true, acceptsEarlierLoad: true,
            fetch: fetch)
    }

    @usableFromInline static func load(
        at now: Instant, _ fetch: () async throws -> Value?
    ) async throws -> Loaded {
        let basis = Basis(at: now, history: Basis.current?.history)
        let value = try await basis.record(fetch)
        return Loaded(value: value, reads: LoadedReads(basis))
    }

    /// Records a failed lookup in the task's `Basis`, and returns the error.
    ///
    /// A caller may catch the error and answer without the value. No invalidation would tell when
    /// that answer changes, so it must get no lease.
    @usableFromInline static func noting(_ failure: any Error) -> any Error {
        Basis.current?.noteUntracked()
        return failure
    }

    /// Lets an entry expire early if what it has read was invalidated, so that the task can still
    /// get a lease. During an outage it remains as a stale value.
    @inlinable func expireIfChanged(_ key: Key) {
        guard LoadedReads.hasHistory, let entry = self.state.withLock({ $0.cached[key] }),
            entry.loaded.reads.hasChanged(since: entry.attemptedAt)
        else { return }
        self.state.withLock { state in
            guard state.cached[key]?.number == entry.number else { return }
            state.cached[key]?.isExpired = true
        }
    }

    @usableFromInline static func run(
        asSystem: Bool, _ load: () async throws -> Value?
    ) async throws -> Value? {
        asSystem ? try await TenantContext.system.run(load) : try await load()
    }

    /// Returns whether a load has failed because its caller has left or lost access.
    @usableFromInline static func concernsOnlyCaller(_ error: any Error) -> Bool {
        if case .revoked? = error as? Denial { return true }
        return Task.isCancelled || TenantContext.current.isAbandoned()
    }

    /// Lets callers use the cached value again after a failed load, up to `maxStaleAge`.
    ///
    /// `expireIfChanged` looks only at changes since `attemptedAt`. Otherwise the same change would
    /// expire the entry again, and every caller would wait for the unavailable metadata.
    @inlinable func postponeRefresh(of key: Key, at now: Instant) {
        self.state.withLock { state in
            state.cached[key]?.attemptedAt = now
            state.cached[key]?.isExpired = false
        }
    }

    /// Returns the cached value, however old it is. No decision may rest on it: see `Basis`.
    @inlinable public func lastValue(_ key: Key) -> Value? {
        self.state.withLock { $0.cached[key]?.value }
    }

    /// Returns whether the cache has a valid entry for the key.
    package func contains(_ key: Key, at now: Instant) -> Bool { self.valid(key, at: now) != nil }

    /// Evicts the key's value if it satisfies `matches`. Loads in progress won't be cached.
    @inlinable public func forget(_ key: Key, if matches: (Value) -> Bool = { _ in true }) {
        self.state.withLock { state in
            for index in (state.loading[key] ?? []).indices {
                state.loading[key]?[index].isOutdated = true
            }
            if let value = state.cached[key]?.value, matches(value) { state.remove(key) }
        }
    }

    @inlinable func find(
        _ key: Key, at now: Instant, deadline: Instant, minDeadline: Instant? = nil,
        mustLoad: Bool, isSystem: Bool
    ) -> Lookup {
        // Without a lifetime, results can't be shared.
        if self.lifetime == .zero { return .fetch(load: 0) }
        return self.state.withLock { state in
            let loads = state.loading.isEmpty ? nil : state.loading[key]
            if !mustLoad, let cached = state.cached[key], self.isValid(cached, at: now) {
                let isDue =
                    cached.value != nil && now - cached.attemptedAt >= self.refreshAge
                    && loads == nil
                guard isDue else { return .cached(cached) }
            } else if let load = loads?.last(where: {
                // Waiting has no timeout of its own, so a load that may run longer than this
                // caller's deadline can't be joined.
                $0.mayBeJoined && $0.deadline <= deadline
                    && $0.deadline >= minDeadline ?? $0.deadline
            }) {
                return .wait(load: load.number, until: load.deadline)
            }
            state.loads += 1
            state.loading[key, default: []].append(
                Load(number: state.loads, deadline: deadline, isSystem: isSystem))
            return .fetch(load: state.loads)
        }
    }

    /// Returns the value if it isn't due for a refresh. No decision may rest on it: see `Basis`.
    @inlinable public func fresh(_ key: Key, at now: Instant) -> Value? {
        self.state.withLock { state in
            guard let cached = state.cached[key], self.isValid(cached, at: now),
                now - cached.attemptedAt < self.refreshAge
            else { return nil }
            return cached.value
        }
    }

    @inlinable func isValid(_ cached: Entry, at now: Instant) -> Bool {
        !cached.isExpired && now - cached.attemptedAt < self.lifetime
            && now - cached.loadedAt < self.maxStaleAge
    }

    @inlinable func valid(_ key: Key, at now: Instant) -> Entry? {
        let cached = self.state.withLock { $0.cached[key] }
        guard let cached, self.isValid(cached, at: now) else { return nil }
        return cached
    }

    @inlinable func stale(_ key: Key, at now: Instant) -> Entry? {
        let cached = self.state.withLock { $0.cached[key] }
        guard let cached, now - cached.loadedAt < self.maxStaleAge else { return nil }
        return cached
    }

    /// Waits for a load. Returns `nil` if it has already finished or its caller was cancelled.
    @inlinable func wait(for load: UInt64, of key: Key) async -> Outcome? {
        await withUnsafeContinuation { (waiter: Waiter) in
            let isOver = self.state.withLock { state in
                guard
                    let index = state.loading[key]?.firstIndex(where: { $0.number == load })
                else { return true }
                state.loading[key]?[index].waiters.append(waiter)
                return false
            }
            if isOver { waiter.resume(returning: nil) }
        }
    }

    @inlinable func end(
        _ number: UInt64, of key: Key, _ outcome: Outcome?, startedAt loadedAt: Instant
    ) {
        let waiters = self.state.withLock { state -> [Waiter] in
            var loads = state.loading.isEmpty ? [] : state.loading[key] ?? []
            let index = loads.firstIndex { $0.number == number }
            let load = index.map { loads.remove(at: $0) }
            if load != nil { state.loading[key] = loads.isEmpty ? nil : loads }
            if case .success(let loaded)? = outcome, load?.isOutdated != true,
                state.cached[key].map({ $0.loadedAt <= loadedAt }) ?? true
            {
                self.store(key, loaded, loadedAt, in: &state)
            }
            return load?.waiters ?? []
        }
        for waiter in waiters { waiter.resume(returning: outcome) }
    }

    @inlinable func store(
        _ key: Key, _ loaded: Loaded, _ loadedAt: Instant, in state: inout State
    ) {
        let value = loaded.value
        let sizeBytes = value.map { Self.entryBytes + self.sizeBytes($0) } ?? 0
        let owner =
            value.flatMap(self.owner) ?? state.cached[key]?.owner
            ?? TenantContext.current.tenant.name
        state.remove(key)
        if value == nil {
            guard self.maxNegativeEntries > 0 else { return }
            if state.negativeKeys.count >= self.maxNegativeEntries {
                for missing in state.negativeKeys { state.cached[missing] = nil }
                state.negativeKeys = []
            }
            state.negativeKeys.insert(key)
        } else if state.cached.count - state.negativeKeys.count >= self.maxEntries
            || state.sizeBytes + sizeBytes > self.maxBytes
        {
            self.evict(from: &state, forBytes: sizeBytes)
        }
        state.stores += 1
        state.cached[key] = Entry(
            loaded, loadedAt: loadedAt, sizeBytes: sizeBytes, owner: owner,
            number: state.stores)
        state.sizeBytes += sizeBytes
    }
}

/// Limits that apply while metadata is unavailable.
public enum MetadataOutage {
    /// How long a request waits before it falls back on a stale value.
    public static let timeout: Duration = .milliseconds(500)
}
