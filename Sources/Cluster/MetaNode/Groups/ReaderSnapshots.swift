import Catalog
import IORuntime
import OrderedStorage
import Primitives
import Synchronization

/// Keeps the snapshots of `SnapshotQuery`s, so that writers can't prolong a reader's pass.
///
/// A client lists a large folder in many pages, which together are a *pass*. The leader answers
/// them all from one snapshot of its store, whose ID each answer carries. These are not Raft
/// snapshots.
///
/// A snapshot keeps the store from reclaiming space, so it lasts only as long as a slow reader of
/// its folder needs it, and the disk can spare the space. Dropping one is always safe: its reader
/// goes on with a newer one.
package final class ReaderSnapshots: Sendable {
    private struct Kept: Sendable {
        let id: UInt64
        let rows: any OrderedSnapshot
        let drive: BucketName
        let subject: Subject
        let created: Instant
        /// The number of items in the largest folder that was read from it.
        var itemCount: Int
        /// When it is dropped, unless its reader has asked for another page.
        var expiry: Instant
    }

    private static let capacity = 256
    /// A snapshot lasts for at most this long, and `lifetimePerItem` for each item of its folder.
    private static let baseLifetime = Duration.seconds(3_600)
    private static let lifetimePerItem = Duration.seconds(1)
    /// A reader has this long to ask for the next page, and `idleTimePerRow` to receive the last.
    private static let baseIdleTime = Duration.seconds(60)
    private static let idleTimePerRow = Duration.milliseconds(250)
    /// Beyond this age, only a user's oldest `maxOldPerUser` are kept. So one user can't keep many
    /// versions of each row, and their slow devices finish in turn. None is kept once half of the
    /// space that the disk could spare at its creation is gone.
    private static let oldAge = Duration.seconds(600)
    private static let maxOldPerUser = 4
    private static let checkPeriod = Duration.seconds(2)

    /// Oldest first, or `nil` once the node has stopped.
    private let kept = Mutex<[Kept]?>([])

    /// Releases all snapshots, so that the stores can be closed.
    func close() { self.kept.withLock { $0 = nil } }

    /// Returns the rows to answer from, and puts their ID into the query. Blocking.
    func rows(
        for query: inout any SnapshotQuery, of state: GroupState, on meta: MetaNode
    ) throws(StoreError) -> any OrderedSnapshot {
        let (rows, now) = (state.store.snapshot(), meta.environment.now)
        if let old = self.find(query.snapshot, for: query) {
            // A new member must not see a team's past.
            var limited = query
            limited.subject.teams.removeAll { !old.subject.teams.contains($0) }
            if try limited.mayRead(CatalogView(old.rows), current: CatalogView(rows)) {
                let itemCount = try Self.itemCount(of: limited, in: old.rows) ?? 0
                self.update(old.id) { $0.itemCount = max($0.itemCount, itemCount) }
                query = limited
                return old.rows
            }
        }
        // A reader releases a snapshot by naming the complement of its ID.
        if let finished = self.find(query.snapshot.map { ~$0 }, for: query) {
            self.drop(finished.id)
        }
        // A refusal has no ID, so a snapshot for it would only displace those that are in use.
        query.snapshot = 0
        guard let itemCount = try Self.itemCount(of: query, in: rows) else { return rows }
        let id = meta.environment.randomNumber()
        let (group, generation) = (state.group, state.generation)
        query.snapshot = id
        self.add(
            Kept(
                id: id, rows: rows, drive: query.drive, subject: query.subject, created: now,
                itemCount: itemCount, expiry: now + Self.baseIdleTime))
        meta.spawn { meta in
            // Bytes written would be the wrong measure: rewriting a row pins nothing more, so a
            // co-editor could end snapshots that do no harm.
            let floorBytes = meta.disk.spareBytes / 2
            while meta.states[group]?.generation == generation,
                self.mayKeep(
                    id, at: meta.environment.now, hasSpace: meta.disk.spareBytes > floorBytes)
            {
                do { try await meta.loop.sleep(for: Self.checkPeriod) } catch { break }
            }
            self.drop(id)
        }
        return rows
    }

    /// Renews a snapshot after a page was read from it. A long pass gets more time, because it
    /// would be costly to repeat after a short outage.
    func renew(_ id: UInt64, afterReading rowCount: Int, at now: Instant) {
        self.update(id) {
            let idleTime = max(Self.baseIdleTime, min(now - $0.created, Self.oldAge))
            $0.expiry = now + idleTime + Self.idleTimePerRow * rowCount
        }
    }

    /// Returns whether a snapshot's pages may still name items that have left a share.
    func isYoung(_ id: UInt64, at now: Instant) -> Bool {
        self.kept.withLock {
            $0?.contains { $0.id == id && now - $0.created < Self.oldAge } == true
        }
    }

    /// Returns the number of items below the query's folder, or `nil` if it can't be listed.
    private static func itemCount(
        of query: any SnapshotQuery, in rows: any OrderedSnapshot
    ) throws(StoreError) -> Int? {
        let first = TreeQuery(below: query.folder, in: query.drive, for: query.subject, limit: 1)
        guard case .found(let page) = try first.answer(from: CatalogView(rows)) else { return nil }
        return page.folder.item.sums.map { Int(clamping: $0.files &+ $0.folders) }
    }

    private func mayKeep(_ id: UInt64, at now: Instant, hasSpace: Bool) -> Bool {
        let all = self.kept.withLock { $0 } ?? []
        guard let index = all.firstIndex(where: { $0.id == id }) else { return false }
        let kept = all[index]
        let olderCount = all[..<index].count { $0.subject.user == kept.subject.user }
        let lifetime = Self.lifetime(
            itemCount: kept.itemCount, olderCount: olderCount, hasSpace: hasSpace)
        return now < kept.expiry && now - kept.created < lifetime
    }

    /// Returns the age at which a snapshot ends even if it is being read.
    ///
    /// - Parameter olderCount: How many older snapshots its user has.
    package static func lifetime(itemCount: Int, olderCount: Int, hasSpace: Bool) -> Duration {
        guard hasSpace, olderCount < Self.maxOldPerUser else { return Self.oldAge }
        return Self.baseLifetime + Self.lifetimePerItem * itemCount
    }

    private func find(_ id: UInt64?, for query: any SnapshotQuery) -> Kept? {
        self.kept.withLock { kept in
            kept?.first {
                $0.id == id && $0.drive == query.drive && $0.subject.user == query.subject.user
            }
        }
    }

    private func update(_ id: UInt64, _ change: (inout Kept) -> Void) {
        self.kept.withLock { kept in
            guard let index = kept?.firstIndex(where: { $0.id == id }), var changed = kept?[index]
            else { return }
            change(&changed)
            kept?[index] = changed
        }
    }

    func drop(_ id: UInt64) { self.kept.withLock { $0?.removeAll { $0.id == id } } }

    /// Beyond the capacity, the users who have the most lose the snapshot that expires first.
    private func add(_ new: Kept) {
        self.kept.withLock { kept in
            kept?.append(new)
            guard let all = kept, all.count > Self.capacity else { return }
            let counts = Dictionary(all.map { ($0.subject.user, 1) }, uniquingKeysWith: +)
            let most = counts.values.max()
            let oldest = all.dropLast().filter { counts[$0.subject.user] == most }
                .min { $0.expiry < $1.expiry }
            kept?.removeAll { $0.id == oldest?.id }
        }
    }
}
