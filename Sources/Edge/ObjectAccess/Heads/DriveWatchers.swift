import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import Primitives
import Synchronization

/// Requests that wait for changes of drives. The groups send this edge the names of changed drives, and it wakes the
/// requests that wait for them. So no request has to poll.
package final class DriveWatchers: Sendable {
    private struct State: Sendable {
        var watches: [NameHash: [ObjectIdentifier: DriveWatch]] = [:]
        /// Those that had the drives when the last sweep looked.
        var groups: Set<GroupID> = []
        var isSweeping = false
    }

    /// How late a wait may end.
    private static let sweepPeriod: Duration = .seconds(1)
    /// How often the sweep looks which groups have the drives now.
    private static let sweepsPerLook = 5

    private let cluster: ClusterClient
    private let heads: ObjectHeads
    private let state = Mutex(State())

    init(_ cluster: ClusterClient, _ heads: ObjectHeads) {
        self.cluster = cluster
        self.heads = heads
        heads.watch { [weak self] news in self?.heard(news) }
    }

    /// Begins to watch drives. Whatever changes from now on is noticed, until the caller ends the watch.
    package func watch(
        _ drives: [BucketName], deadline: Instant
    ) async throws(ClusterError) -> DriveWatch {
        var groups = Set<GroupID>()
        for drive in drives {
            groups.insert(try await self.cluster.owner(of: drive.slot, deadline: deadline))
        }
        let hashes = drives.map { (NameHash(changesOf: $0), $0) }
        let watch = DriveWatch(Dictionary(hashes) { first, _ in first })
        let mustSweep = self.state.withLock { state in
            for hash in watch.drives.keys {
                state.watches[hash, default: [:]][ObjectIdentifier(watch)] = watch
            }
            state.groups.formUnion(groups)
            defer { state.isSweeping = true }
            return !state.isSweeping
        }
        for group in groups { self.heads.follow(group) }
        if mustSweep { self.cluster.loop.spawn { await self.sweep() } }
        return watch
    }

    package func end(_ watch: DriveWatch) {
        self.state.withLock { state in
            for hash in watch.drives.keys {
                state.watches[hash]?[ObjectIdentifier(watch)] = nil
                if state.watches[hash]?.isEmpty == true { state.watches[hash] = nil }
            }
        }
    }

    private func heard(_ news: InvalidationNews) {
        let due = self.state.withLock { state -> [(DriveWatch, BucketName?)] in
            guard !state.watches.isEmpty else { return [] }
            guard case .names(let names, _, _) = news,
                !names.contains(where: { $0.hash == .everything })
            else { return state.watches.values.flatMap { $0.values.map { ($0, nil) } } }
            return names.flatMap { name in
                (state.watches[name.hash] ?? [:]).values.map { ($0, $0.drives[name.hash]) }
            }
        }
        for (watch, drive) in due { watch.changed(drive) }
    }

    /// Ends waits whose time is over, and goes on following the groups.
    private func sweep() async {
        for round in 1... {
            do { try await self.cluster.loop.sleep(for: Self.sweepPeriod) } catch { break }
            let watches = self.state.withLock { $0.watches.values.flatMap(\.values) }
            let now = self.cluster.loop.now
            for watch in watches { watch.expire(at: now) }
            if round.isMultiple(of: Self.sweepsPerLook) { await self.look(watches) }
            for group in self.state.withLock({ $0.groups }) { self.heads.follow(group) }
            let isOver = self.state.withLock { state in
                if state.watches.isEmpty { (state.isSweeping, state.groups) = (false, []) }
                return state.watches.isEmpty
            }
            if isOver { return }
        }
        self.state.withLock { $0.isSweeping = false }
    }

    /// Finds the groups that have the drives now: slots may have moved.
    private func look(_ watches: [DriveWatch]) async {
        var groups: Set<GroupID> = []
        for slot in Set(watches.flatMap { $0.drives.values.map(\.slot) }) {
            do throws(ClusterError) {
                groups.insert(
                    try await self.cluster.owner(
                        of: slot, deadline: self.cluster.loop.now + Self.sweepPeriod))
            } catch {
                // The next look finds it.
            }
        }
        self.state.withLock { $0.groups.formUnion(groups) }
    }
}

/// What one request waits for.
package final class DriveWatch: Sendable {
    private struct State: Sendable {
        /// Drives that may have changed since the last wait.
        var due: Set<BucketName> = []
        var waiter: UnsafeContinuation<Void, Never>?
        var until = Instant(nanoseconds: 0)
        var act: (@Sendable () -> Void)?
    }

    let drives: [NameHash: BucketName]
    private let state = Mutex(State())

    init(_ drives: [NameHash: BucketName]) { self.drives = drives }

    /// The drives that may have changed since the last call. Waits for one until about `deadline`.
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
        return self.state.withLock { state in
            defer { state.due = [] }
            return state.due
        }
    }

    /// Has something done after the next change, or at once if there was one since the last call of `next`.
    package func whenChanged(_ act: @escaping @Sendable () -> Void) {
        let isDue = self.state.withLock { state in
            if state.due.isEmpty { state.act = act }
            return !state.due.isEmpty
        }
        if isDue { act() }
    }

    /// - Parameter drive: nil: any of them.
    func changed(_ drive: BucketName?) {
        let (waiter, act) = self.state.withLock { state in
            if let drive {
                state.due.insert(drive)
            } else {
                state.due.formUnion(self.drives.values)
            }
            return (state.waiter.take(), state.act.take())
        }
        waiter?.resume()
        act?()
    }

    func expire(at now: Instant) {
        let waiter = self.state.withLock { $0.until <= now ? $0.waiter.take() : nil }
        waiter?.resume()
    }
}
