import OrderedStorage
import Primitives
import Wire

/// Log entries that changed one drive within a few seconds, with their history IDs and times.
///
/// **The problem.** A cursor may be from any entry, and a rewind may end at any. So a drive must
/// know each entry's ID and time. Rows in `Tables.historyIDs` and `Tables.changeTimes`, each with
/// its expiry, cost four writes and a lookup, which is a fifth of a small upload's rows.
///
/// So the newest run is part of the drive's row, which the entry writes anyway. When the next run
/// begins, it moves to `Tables.changeRuns`.
///
/// **Invariants.**
/// - Entries increase within a run and from run to run. Times never decrease within a run, and
///   are at most `maxSpan` apart.
/// - A run's first change has a row in `Tables.changeTimes`, through which a rewind finds the run.
/// - A run is kept for as long after its end as a row of `Tables.historyIDs` is. So an ID that a
///   folder loses while it is in the newest run needs no such row.
///
/// **Example.** Entries 7, 9 and 12 change Ada's drive at 10:00:01, :02 and :03, and only 7 gets a
/// row. A rewind to 10:00:02 finds that row, and then in its run that 12 is the first to undo. At
/// 10:05, entry 40 begins a new run, and writes the old one as one row.
@Wire struct ChangeRun: WireMessage, Equatable {
    /// Every entry rewrites the newest run, so a longer one would enlarge the log.
    static let maxCount = 16
    /// A rewind reads the runs that begin this long before its time. And all changes of a run
    /// expire with the first, so they can't be undone for up to this much of their retention.
    static let maxSpan = Duration.seconds(5)

    @Wire struct Change: WireMessage, Equatable {
        /// The `VersionID.firstOfEntry`, which includes the history ID.
        let id: VersionID
        let time: Timestamp
    }

    let first: Change
    /// The retention at the time of all of its changes.
    let retentionDays: UInt16
    @Limit(Self.maxCount - 1) var others: [Change] = []
    /// When the next run began, or `nil` for the newest.
    var ended: Timestamp?

    var last: Change { self.others.last ?? self.first }

    var lifespan: Lifespan? {
        self.ended.map { Lifespan(from: $0, for: CatalogLimits.itemTombstoneLifetime) }
    }

    func contains(_ id: VersionID) -> Bool {
        self.first.id == id || self.others.contains { $0.id == id }
    }

    fileprivate func canTake(_ change: Change) -> Bool {
        self.others.count + 1 < Self.maxCount && change.id.entry > self.last.id.entry
            && change.time >= self.last.time && change.time - self.first.time <= Self.maxSpan
    }

    /// Expires an ended run. Its row in `Tables.changeTimes` is due no later, but has another
    /// queue, and could no longer tell when the run's last change was.
    static func expire(_ run: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        try entry.tree(of: key.fields(in: Tables.changeRuns).0)?.drive
            .forbidRewinds(before: run.last.time)
        try entry.set(key, to: nil)
    }

    /// Expires a row of `Tables.changeTimes`, and forbids rewinds that would need it or its run.
    ///
    /// A rewind uses these rows to turn a date into a change number. With this one gone, an earlier
    /// date would lead to a later change.
    static func expireTime(
        _ span: Range<Timestamp>, at key: RowKey<Range<Timestamp>>, in entry: OpenEntry
    ) throws(StoreError) {
        let (drive, _, first) = try key.fields(in: Tables.changeTimes)
        if let tree = try entry.tree(of: drive) {
            let run = try ChangeRecords(tree.view, tree.drive).run(beginningAt: first)
            tree.drive.forbidRewinds(before: run?.last.time ?? span.lowerBound)
        }
        try entry.set(key, to: nil)
    }

    /// Records what a log entry has done to a drive's history.
    ///
    /// - Parameters:
    ///   - change: A change number that the entry has given to an item, if any.
    ///   - superseded: The entries that are no longer the newest change of some folder.
    static func record(
        _ change: VersionID?, superseding superseded: Set<VersionID>, in tree: DriveTree
    ) throws(StoreError) {
        let (entry, now, newest) = (tree.entry, tree.entry.now, tree.drive.derived.newestRun)
        for id in superseded.filter({ newest?.contains($0) != true }).sorted() {
            try entry.set(Tables.historyIDs[tree.name, id], to: now)
        }
        guard let id = change?.firstOfEntry else { return }
        let (change, days) = (Change(id: id, time: now), entry.clock.retentionDays)
        if var run = newest {
            // The clock may have gone back into a run whose first change has expired.
            let isFound = tree.drive.rewindHorizon.map { $0 < run.first.time } ?? true
            if isFound, run.retentionDays == days, run.last == change || run.canTake(change) {
                if run.last != change { tree.drive.derived.newestRun?.others.append(change) }
                return
            }
            run.ended = now
            try entry.set(Tables.changeRuns[tree.name, run.first.id.entry], to: run)
        }
        let kept = min(.days(days), CatalogLimits.itemTombstoneLifetime)
        try entry.add(Tables.changeTimes[tree.name, now, id.entry], now..<now + kept)
        if newest == nil, try entry.viewBefore.clusterVersion() < .release04 { return }
        tree.drive.derived.newestRun = ChangeRun(first: change, retentionDays: days)
    }
}

/// Looks up the log entries that have changed a drive, in its runs and in its rows.
struct ChangeRecords {
    private let view: CatalogView
    private let drive: BucketName
    private let newest: ChangeRun?

    init(_ drive: DriveView, _ row: Drive) {
        (self.view, self.drive, self.newest) = (drive.view, drive.name, row.derived.newestRun)
    }

    /// Returns whether an entry that a folder no longer has as its newest change is from the
    /// drive's history. It may be `false` once the tombstones since then have expired.
    ///
    /// - Parameter id: A `VersionID.firstOfEntry`.
    func contains(_ id: VersionID) throws(StoreError) -> Bool {
        if self.newest?.contains(id) == true { return true }
        if try self.view.contains(Tables.historyIDs[self.drive, id]) { return true }
        let earlier = Tables.changeRuns.prefix(self.drive).from((self.drive, id.entry))
        return try self.view.scan(earlier).next()?.value().contains(id) ?? false
    }

    /// Returns the entry of the change with the earliest time after `time`, or `.max` if there is
    /// none.
    func firstEntry(after time: Timestamp) throws(StoreError) -> UInt64 {
        let start = (self.drive, time + ChangeRun.maxSpan * -1, UInt64.min)
        let cursor = self.view.scan(Tables.changeTimes.prefix(self.drive).from(start))
        // After a clock has gone back, several runs may span the time.
        var later: [(time: Timestamp, entry: UInt64)] = []
        while let (_, began, entry) = try cursor.next()?.fields() {
            guard began <= time else {
                later.append((began, entry))
                break
            }
            let next = try self.run(beginningAt: entry)?.others.first { $0.time > time }
            if let next { later.append((next.time, next.id.entry)) }
        }
        return later.min { $0 < $1 }?.entry ?? .max
    }

    /// Returns `nil` for a change from before the cluster had `ClusterVersion.release04`.
    fileprivate func run(beginningAt entry: UInt64) throws(StoreError) -> ChangeRun? {
        if self.newest?.first.id.entry == entry { return self.newest }
        return try self.view.get(Tables.changeRuns[self.drive, entry])
    }
}

extension Drive {
    fileprivate mutating func forbidRewinds(before time: Timestamp) {
        self.rewindHorizon = max(self.rewindHorizon ?? time, time)
    }
}
