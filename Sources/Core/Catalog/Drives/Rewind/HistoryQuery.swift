import OrderedStorage
import Primitives
import Wire

/// Returns one page of what a `RewindPlan` needs to know about a folder: its subfolders, the files
/// that have changed since a time, and the tombstones since then. It covers the trash too, and
/// omits history that is hidden from the subject.
@Wire public struct HistoryQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 136, mayAnswerFromMemory: false)

    @Label("below") public let folder: ItemNumber
    @Label("since") public let time: Timestamp
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    /// The previous page's `next`, or empty for the first page.
    @Limit(CatalogLimits.itemDepth + 1) public private(set) var start: [HistoryPosition] = []
    /// Whether to list each change and who made it, for a `RewindActivity`.
    public var listsEvents = false

    public func answer(in drive: DriveView, from view: CatalogView) throws -> HistoryPage {
        guard let row = try drive.row() else { throw DriveRefusal.noSuchDrive }
        let target = try drive.require(ItemPath(from: self.folder), for: self.subject)
        let access = target.access
        guard target.item.isFolder else { throw DriveRefusal.noSuchItem }
        // Only change numbers are compared from here on, so a rewind reaches a state that existed.
        let first = try ChangeRecords(drive, row).firstEntry(after: self.time)
        let now = try view.clock().time
        // A rewind can't go back before the folder existed, before the user got access, or before
        // the drive's `rewindHorizon`.
        let starts = [target.item.created, access.since?.time, row.rewindHorizon].compactMap { $0 }
        var page = HistoryPage(
            folder: target.located,
            earliest: starts.filter { $0 <= now }.max() ?? self.time,
            freeBytes: row.quotaBytes.map { $0 - min($0, row.historyBytes) } ?? .max,
            firstUndone: first,
            isTooEarly: first <= target.item.createdChange.entry
                || first < access.since?.change.entry ?? 0)
        var walk = try HistoryWalk(self, in: drive, with: access)
        while !walk.levels.isEmpty, !walk.budget.isSpent {
            try walk.step(into: &page)
        }
        page.next = walk.levels.map(\.position)
        return page
    }
}

/// A depth-first walk that reads each folder's tombstones, then its children and its trash.
private struct HistoryWalk {
    private let query: HistoryQuery
    private let drive: DriveView
    /// The folders from the top down to the current one. Empty at the end.
    private(set) var levels: [(position: HistoryPosition, access: ItemAccess, file: Item?)] = []
    private var authors: ChangeAuthors
    private(set) var budget: PageBudget
    /// The remaining rows at the current position, or `nil` if it has just changed.
    private var cursor: (any OrderedCursor)?

    /// Resumes at the query's positions, as far as they still form a path from its folder.
    init(_ query: HistoryQuery, in drive: DriveView, with access: ItemAccess) throws(StoreError) {
        self.query = query
        self.drive = drive
        self.authors = try ChangeAuthors(in: drive, for: query.subject)
        self.budget = PageBudget(CatalogLimits.listPage, in: drive.view)
        let top = query.start.first.flatMap { $0.folder == query.folder ? $0 : nil }
        self.levels = [(top ?? HistoryPosition(folder: query.folder), access, nil)]
        for position in query.start.dropFirst() {
            guard let above = self.levels.last, let folder = try drive.item(position.folder),
                folder.folder == above.position.folder, let access = above.access.entering(folder)
            else { break }
            self.levels.append((position, access, folder.isFolder ? nil : folder))
        }
    }

    /// Examines one row.
    mutating func step(into page: inout HistoryPage) throws(StoreError) {
        let last = self.levels.count - 1
        let (position, access, file) = self.levels[last]
        let (name, folder) = (self.drive.name, position.folder)
        self.budget.step(adding: nil, to: &page.items)
        if let file {
            guard let old = try self.next(Tables.fileVersions.prefix(name, folder)) else { return }
            // An imported version was replaced in another drive.
            if old.readers.isEmpty, old.isReadable(by: self.query.subject, with: access) {
                let action = try self.authors.action(.changed, old.replacedChange, at: old.replaced)
                let event = HistoryPage.Event(
                    time: old.replaced, action: action, name: file.name,
                    saved: old.file.head.modified)
                self.budget.step(adding: event, to: &page.events)
            }
            return
        }
        if position.isPastTombstones {
            guard let item = try self.next(Tables.contents(of: folder, in: name)) else { return }
            if let access = access.entering(item) { try self.add(item, access, to: &page) }
            return
        }
        guard let tombstone = try self.next(Tables.tombstones.prefix(name, folder)),
            tombstone.change.entry >= page.firstUndone, access.seesHistory(at: tombstone.change)
        else {
            return
        }
        if self.query.listsEvents {
            let action = try self.authors.action(nil, tombstone.change, at: tombstone.time)
            let event = HistoryPage.Event(
                time: tombstone.time, action: action, name: tombstone.name)
            self.budget.step(adding: event, to: &page.events)
            return
        }
        let isPurged = try self.drive.item(tombstone.number) == nil
        self.budget.step(
            adding: HistoryPage.Tombstone(tombstone, from: position.folder, isPurged: isPurged),
            to: &page.tombstones)
    }

    /// Reads the row after the current position. At the end of the rows, the walk moves on.
    private mutating func next<Key, Value: WireMessage>(
        _ rows: RowRange<Key, Value>
    ) throws(StoreError) -> Value? {
        let last = self.levels.count - 1
        let (position, _, file) = self.levels[last]
        let cursor = self.cursor ?? self.drive.view.scan(rows.after(suffix: position.after)).base
        guard let row = try TableCursor(table: rows.table, base: cursor).next() else {
            self.cursor = nil
            self.levels[last].position = HistoryPosition(
                folder: position.folder, isPastTombstones: true)
            if file != nil || position.isPastTombstones { self.levels.removeLast() }
            return nil
        }
        self.cursor = cursor
        self.levels[last].position.after = Array(row.key.bytes[rows.prefix.count...])
        return try row.value()
    }

    private mutating func add(
        _ item: Item, _ access: ItemAccess, to page: inout HistoryPage
    ) throws(StoreError) {
        let first = page.firstUndone
        if self.query.listsEvents, item.created > self.query.time {
            let action =
                access.seesHistory(at: item.createdChange)
                ? try self.authors.action(.created, item.createdChange, at: item.created) : nil
            let event = HistoryPage.Event(time: item.created, action: action, name: item.name)
            self.budget.step(adding: event, to: &page.events)
        }
        guard let file = item.file else {
            self.budget.step(adding: HistoryPage.Entry(item), to: &page.items)
            guard self.levels.count < CatalogLimits.itemDepth else { return }
            self.levels.append((HistoryPosition(folder: item.number), access, nil))
            self.cursor = nil
            return
        }
        guard max(item.placedChange, item.revision).entry >= first else { return }
        var entry = HistoryPage.Entry(item)
        if item.createdChange.entry < first, file.head.version.entry >= first,
            let version = try self.version(of: item.number, before: first),
            version.isReadable(by: self.query.subject, with: access)
        {
            entry.version = version
        }
        self.budget.step(adding: entry, to: &page.items)
        guard self.query.listsEvents, file.head.modified != item.created else { return }
        self.levels.append((HistoryPosition(folder: item.number), access, item))
        self.cursor = nil
    }

    /// Returns the newest old version that was stored before a log entry.
    private func version(of file: ItemNumber, before entry: UInt64) throws(StoreError)
        -> FileVersion?
    {
        let cursor = self.drive.view.scan(Tables.fileVersions.prefix(self.drive.name, file))
        cursor.seek(Tables.fileVersions[self.drive.name, file, .last(ofEntry: entry - 1)])
        return try cursor.next()?.value()
    }
}

extension ItemAccess {
    /// Returns the access to a child, or `nil` if it is hidden. It ignores grants on the child,
    /// which could only reveal more.
    fileprivate func entering(_ child: Item) -> ItemAccess? {
        var access = self
        if let moved = child.shared { access.narrow(to: moved) }
        return child.isPresent || access.seesHistory(at: child.placedChange) ? access : nil
    }
}
