import OrderedStorage
import Primitives
import Wire

/// One kind of work in one drive: a `WorkCursor`, and the tasks that it has found.
@Wire public struct DriveWork: WireMessage, Hashable {
    @Label("_") public let kind: WorkKind
    @Label("in") public let drive: BucketName

    var key: RowKey<WorkCursor> { Tables.workCursors[self.drive, self.kind] }
    func key(of item: ItemNumber) -> RowKey<WorkTask> {
        Tables.workTasks[self.drive, self.kind, item]
    }

    /// Returns work that has unread changes or ready tasks. It begins after `last` and wraps
    /// around, so that drives can take turns.
    public static func active(
        after last: DriveWork?, limit: Int, in view: CatalogView
    ) throws(StoreError) -> [DriveWork] {
        let rows = Tables.activeWork.all.after(last.map { ($0.drive, $0.kind) })
        let found: [DriveWork] = try view.collect(rows, limit: limit) { (row) throws(StoreError) in
            let (drive, kind) = try row.fields()
            return try view.owns(drive.slot) ? DriveWork(kind, in: drive) : nil
        }
        guard last != nil else { return found }
        return try found
            + Self.active(after: nil, limit: limit - found.count, in: view)
            .filter { !found.contains($0) }
    }

    /// Returns the backlogs of up to `limit` of the group's cursors.
    public static func backlogs(limit: Int, in view: CatalogView) throws(StoreError)
        -> [(kind: WorkKind, backlog: WorkBacklog)]
    {
        try view.collect(Tables.workCursors.all, limit: limit) {
            (row) throws(StoreError) -> (kind: WorkKind, backlog: WorkBacklog)? in
            let (drive, kind) = try row.fields()
            guard try view.owns(drive.slot) else { return nil }
            return (kind, try row.value().backlog)
        }
    }

    /// Returns the first tasks that can run now: those with the fewest retries, oldest first.
    public func readyTasks(limit: Int, in view: CatalogView) throws(StoreError) -> [WorkTask] {
        try view.collect(Tables.readyTasks.prefix(self.drive, self.kind), limit: limit) {
            (row) throws(StoreError) in
            try view.get(self.key(of: ItemNumber(atEndOf: row.key.bytes)))
        }
    }

    /// Returns whether the drive has more urgent work. Users wait for thumbnails and for search,
    /// but hardly for a fingerprint: a download computes a declared one itself.
    public func mustYield(in view: CatalogView) throws(StoreError) -> Bool {
        guard self.kind == .fingerprints else { return false }
        // A scanner may be down for days.
        for other in WorkKind.allCases where other != self.kind && other != .scan {
            if try view.contains(Tables.readyTasks.prefix(self.drive, other)) { return true }
        }
        return false
    }

    /// Returns whether a task is unchanged, and thus hasn't been reported.
    public func has(_ task: WorkTask, in view: CatalogView) throws(StoreError) -> Bool {
        try view.get(self.key(of: task.item)) == task
    }

    /// Notes that the entry of `change` may have caused work. An idle cursor skips to that entry.
    func wake(at change: VersionID, in entry: OpenEntry) throws(StoreError) {
        try self.update(in: entry) { cursor in
            if !cursor.backlog.isScanning {
                // Just below all versions of that entry, so that the pass reads all of its changes.
                cursor.position = WorkPosition(since: change.before(entries: 0))
            }
            (cursor.woken, cursor.backlog.isScanning) = (change, true)
        }
    }

    /// Changes the cursor, whose row exists only while there is a backlog.
    func update(
        in entry: OpenEntry, _ change: (inout WorkCursor) throws(StoreError) -> Void
    ) throws(StoreError) {
        var cursor = try entry.view.get(self.key) ?? WorkCursor()
        try change(&cursor)
        try entry.set(self.key, to: cursor.backlog == WorkBacklog() ? nil : cursor)
    }

    /// Writes or deletes a file's task, and keeps the cursor's counts.
    func setTask(
        of item: ItemNumber, to task: WorkTask?, _ cursor: inout WorkCursor, in entry: OpenEntry
    ) throws(StoreError) {
        cursor.backlog.count(try entry.view.get(self.key(of: item)), times: -1)
        cursor.backlog.count(task, times: 1)
        try entry.set(self.key(of: item), to: task)
    }
}

/// How far a kind of work has read a drive's change index.
@Wire struct WorkCursor: WireMessage, Equatable {
    var position = WorkPosition(since: VersionID(rawValue: 0))
    /// The last change that may have caused work.
    ///
    /// The leader reads the changes from a snapshot. If this has changed when its `AdvanceWork` is
    /// applied, the snapshot lacked some, and another pass follows.
    var woken = VersionID(rawValue: 0)
    var backlog = WorkBacklog()

    var isActive: Bool { self.backlog.isScanning || self.backlog.ready > 0 }
}

/// A place in a pass over the changes after `since`.
@Wire struct WorkPosition: WireMessage, Equatable {
    var since: VersionID
    /// Empty between passes.
    @Limit(CatalogLimits.itemDepth) var folders: [ChangePosition] = []
    /// The last item of a pass of `WorkKind.scan`, which goes by their numbers.
    var lastItem: ItemNumber?
}

/// The remaining work of one kind in a drive.
@Wire public struct WorkBacklog: WireMessage, Equatable {
    /// Whether the cursor has changes to read, which may add files.
    public internal(set) var isScanning = false
    /// The number of files that will be done soon.
    public private(set) var pending: UInt64 = 0
    /// The number of files that wait for a tool, space or readable content.
    public private(set) var blocked: UInt64 = 0
    /// How many of both can run now.
    private(set) var ready: UInt64 = 0
    /// The number of blocked files by the raw value of their `DecoderPackage`. None is 0.
    @Limit(DecoderPackage.maxCount) private(set) var awaiting: [UInt8: UInt64] = [:]

    fileprivate mutating func count(_ task: WorkTask?, times: Int64) {
        guard let task else { return }
        if task.postponed == nil { self.ready = self.ready.adding(times) }
        if let key = task.awaits?.rawValue {
            let count = self.awaiting[key, default: 0].adding(times)
            self.awaiting[key] = count == 0 ? nil : count
        }
        if task.isBlocked {
            self.blocked = self.blocked.adding(times)
        } else {
            self.pending = self.pending.adding(times)
        }
    }
}

/// A file that awaits a kind of work.
@Wire public struct WorkTask: WireMessage, Equatable {
    public let item: ItemNumber
    /// The file's revision. A file that changes starts afresh.
    let revision: VersionID
    var failures: UInt8 = 0
    /// How often the task was postponed, for any reason.
    var retries: UInt8 = 0
    /// When its pause began, or `nil` if it is ready.
    var postponed: Timestamp?
    /// When it last made progress, which sends it to the back of the queue.
    var lastTurn: VersionID?
    /// What the last attempt lacked.
    public internal(set) var awaits: DecoderPackage?
    /// Whether a scan is for a pass over existing files, and so waits behind those of new ones.
    public internal(set) var isBehind = false

    static let maxFailures: UInt8 = 3

    var isBlocked: Bool { self.retries >= Self.maxFailures }
    /// Whether another failure is one too many.
    public var isLastAttempt: Bool { self.failures >= Self.maxFailures - 1 }

    /// The pause doubles from 4 seconds to a little over an hour.
    ///
    /// It is `stamped`, so that a task postponed while the clock was a year ahead resumes when the
    /// clock is corrected, instead of a year later.
    var pause: Lifespan? {
        let seconds = 2 << Int(min(self.retries, 11))
        return self.postponed.map { Lifespan(from: $0, for: .seconds(seconds)).stamped() }
    }

    func indexKeys(in drive: BucketName, _ kind: WorkKind) -> [RowKey<Void>] {
        guard self.postponed == nil else { return [] }
        let queued = self.lastTurn ?? self.revision
        // A new file whose scan was interrupted must not fall behind all existing files.
        let rank: UInt8 = kind != .scan ? self.retries : self.isBehind ? 1 : 0
        return [Tables.readyTasks[drive, kind, (rank, queued, self.item)]]
    }

    static func resume(_ task: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        let (drive, kind, _) = try key.fields(in: Tables.workTasks)
        let work = DriveWork(kind, in: drive)
        let ready = task.with(\.postponed, nil)
        try work.update(in: entry) { (cursor) throws(StoreError) in
            try work.setTask(of: task.item, to: ready, &cursor, in: entry)
        }
    }
}
