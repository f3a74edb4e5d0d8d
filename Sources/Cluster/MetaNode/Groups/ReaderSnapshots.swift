import Catalog
import IORuntime
import OrderedStorage
import Primitives
import Synchronization

/// Keeps the snapshots of `SnapshotQuery`s, so that writers can't prolong a reader's pass.
///
/// Any may be dropped at any time. Its reader then goes on with a newer one.
final class ReaderSnapshots: Sendable {
    private struct Kept: Sendable {
        let id: UInt64
        let rows: any OrderedSnapshot
        let drive: BucketName
        let subject: Subject
        var lastUse: Instant
    }

    private static let capacity = 256
    /// A snapshot keeps the store from reclaiming space.
    private static let lifetime = Duration.seconds(600)
    private static let idleTime = Duration.seconds(60)
    private static let checkPeriod = Duration.seconds(2)

    /// `nil` once the node has stopped.
    private let kept = Mutex<[Kept]?>([])

    /// Releases all snapshots, so that the stores can be closed.
    func close() { self.kept.withLock { $0 = nil } }

    /// Returns the rows to answer from, and puts their ID into the query. Blocking.
    func rows(
        for query: inout any SnapshotQuery, of state: GroupState, on meta: MetaNode
    ) throws(StoreError) -> any OrderedSnapshot {
        let (rows, now) = (state.store.snapshot(), meta.environment.now)
        if let old = self.use(for: query, at: now) {
            // A new member must not see a team's past.
            var limited = query
            limited.subject.teams.removeAll { !old.subject.teams.contains($0) }
            if try limited.mayRead(CatalogView(old.rows), current: CatalogView(rows)) {
                query = limited
                return old.rows
            }
        }
        let id = meta.environment.randomNumber()
        let (group, generation) = (state.group, state.generation)
        query.snapshot = id
        self.add(Kept(id: id, rows: rows, drive: query.drive, subject: query.subject, lastUse: now))
        meta.loop.spawn {
            while meta.states[group]?.generation == generation,
                meta.environment.now - now < Self.lifetime,
                let lastUse = self.kept.withLock({ $0?.first { $0.id == id }?.lastUse }),
                meta.environment.now - lastUse < Self.idleTime
            {
                do { try await meta.loop.sleep(for: Self.checkPeriod) } catch { break }
            }
            self.kept.withLock { $0?.removeAll { $0.id == id } }
        }
        return rows
    }

    private func use(for query: any SnapshotQuery, at now: Instant) -> Kept? {
        self.kept.withLock { kept in
            let index = kept?.firstIndex {
                $0.id == query.snapshot && $0.drive == query.drive
                    && $0.subject.user == query.subject.user
            }
            guard let index else { return nil }
            kept?[index].lastUse = now
            return kept?[index]
        }
    }

    /// Beyond the capacity, drops the least recently used snapshot of the users who have the most.
    private func add(_ new: Kept) {
        self.kept.withLock { kept in
            kept?.append(new)
            guard let all = kept, all.count > Self.capacity else { return }
            let counts = Dictionary(all.map { ($0.subject.user, 1) }, uniquingKeysWith: +)
            let most = counts.values.max()
            let oldest = all.filter { counts[$0.subject.user] == most }
                .min { $0.lastUse < $1.lastUse }
            kept?.removeAll { $0.id == oldest?.id }
        }
    }
}
