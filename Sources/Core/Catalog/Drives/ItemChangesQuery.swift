import OrderedStorage
import Primitives
import Wire

/// Returns one page of the change feed: the changes below a folder since a change number.
///
/// The query descends only into folders that contain a change, and finds their changed children
/// through the change index, so unchanged children cost nothing. A folder that was moved in is
/// reported without its contents; a client that doesn't have it lists it recursively.
///
/// Each entry reflects the state at the time its page is read. A pass ends only once it has caught
/// up with the changes made between its pages, so the client ends up with the tree as of the last
/// page.
@Wire public struct ItemChangesQuery: SnapshotQuery {
    public static let rules = QueryRules(tag: 68, mayAnswerFromMemory: false)

    @Label("below") public let folder: ItemPath
    public let since: VersionID
    /// Up to `maxSeen` changes that the client relies on. Unless all are from the drive's history,
    /// the result is `.noSuchBucket`.
    @Limit(Self.maxSeen) public private(set) var seen: [VersionID] = []
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public var subject: Subject
    /// The previous page's `next`, or empty for the first page.
    @Limit(CatalogLimits.itemDepth) public private(set) var start: [ChangePosition] = []
    @Limit(CatalogLimits.listPage) public private(set) var limit: Int = CatalogLimits.listPage
    /// Whether to also report folders that have only a changed descendant.
    public private(set) var includesAncestors = false
    public var snapshot: UInt64?
    /// See `SnapshotQuery.filtered(page:current:)`.
    public private(set) var acceptsPlaceholders = false
    public static let maxSeen = 66

    public var slot: Slot? { self.drive.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<ItemChanges> {
        guard let bucket = try view.bucket(self.drive) else { return .noSuchBucket }
        let drive = DriveView(view, self.drive, ownedBy: bucket.owner)
        guard let row = try drive.row() else { return .noSuchBucket }
        let found = try drive.find(self.folder)
        // This comes first, since the lost history may have created or shared the folder. An
        // ancestor may be purged before the folder is.
        let folders = found.items + [try drive.item(self.folder.start)].compactMap { $0 }
        let newest = folders.map(\.change.firstOfEntry)
        for change in self.seen.map(\.firstOfEntry) where !newest.contains(change) {
            if try !ChangeRecords(drive, row).contains(change) { return .noSuchBucket }
        }
        guard let folder = found.item, folder.isFolder,
            let access = try drive.access(of: self.subject, to: found.items),
            found.isVisible(with: access)
        else { return .absent }
        // Changes from before the user got access are hidden.
        let first = max(row.changeHorizon, access.since?.change ?? row.changeHorizon)
        // The last change to a quiet folder may be older than that.
        let hasHistory = self.since >= min(first, folder.change)
        var changes = ItemChanges(
            folder: LocatedItem(folder, in: found.folders, for: access),
            driveCreated: bucket.created, isComplete: hasHistory, snapshot: self.snapshot)
        guard changes.isComplete else { return .found(changes) }
        var walk = try ChangeWalk(below: folder, since: self.since, from: self.start, drive)
        walk.includesAncestors = self.includesAncestors
        var reported: Set<ItemNumber> = []
        var budget = PageBudget(self.limit, in: view)
        while !budget.isSpent, !walk.positions.isEmpty {
            let entry = try walk.step().flatMap { reported.insert($0.number).inserted ? $0 : nil }
            budget.step(adding: entry, to: &changes.page.items)
        }
        changes.page.next = WalkCursor(walk.positions)
        return .found(changes)
    }

    public func filtered(
        page: ItemChanges, current: CatalogView
    ) throws(StoreError) -> ItemChanges? {
        var filter = ShareFilter(share: page.folder.top, in: current.drive(self.drive))
        var result = page
        result.folder = try filter.apply(to: page.folder)
        // A placeholder has no change number for the next cursor.
        guard result.folder.item == page.folder.item else { return nil }
        for case (let index, .item(let item)) in page.entries.enumerated() {
            result.page.items[index] = .item(try filter.apply(to: item))
        }
        return self.acceptsPlaceholders || !filter.hasWithheld ? result : nil
    }
}

/// One page of the changes below a folder.
@Wire public struct ItemChanges: WireMessage, Equatable {
    /// The folder's current state. After the last page, its change number is the next `since`.
    public fileprivate(set) var folder: LocatedItem
    /// The drive's restore generation: when it was created, or last marked as restored.
    public let driveCreated: Timestamp
    /// Whether all changes after `since` are available. If not, the client must list the whole tree
    /// again.
    public let isComplete: Bool
    /// See `SnapshotQuery.snapshot`.
    public let snapshot: UInt64?
    fileprivate var page = Page<Entry, WalkCursor<ChangePosition>>()

    public var entries: [Entry] { self.page.items }
    /// The start of the next page, or empty if this is the last one.
    public var next: [ChangePosition] { self.page.next?.positions ?? [] }

    @Wire public enum Entry: WireMessage, Equatable {
        /// The item was created, changed or moved, and is now below the folder.
        @Tag(1) case item(Item)
        /// The item, which was once in `from`, is no longer anywhere below the folder.
        ///
        /// The name is omitted, since the item may have left before the user got access to `from`.
        @Tag(2) case left(ItemNumber, from: ItemNumber)

        fileprivate var number: ItemNumber {
            switch self {
            case .item(let item): item.number
            case .left(let number, _): number
            }
        }
    }
}

/// The change feed's position in one folder. Tombstones are read first, then changed children.
@Wire public struct ChangePosition: WireMessage, Equatable {
    public let folder: ItemNumber
    /// Changes in the folder up to and including this one are not reported.
    fileprivate var since: VersionID
    /// The folder's change number when the walk entered it.
    fileprivate let entered: VersionID
    fileprivate var isPastTombstones = false
    fileprivate var change: VersionID
    fileprivate var item = ItemNumber(rawValue: .max)
    /// The last child that was read in the order of numbers. See `ChangeWalk`.
    fileprivate var lastBusy: ItemNumber?

    fileprivate init(entering folder: Item, since: VersionID) {
        self.folder = folder.number
        self.since = since
        self.entered = folder.change
        self.change = since
    }

    fileprivate func notBefore(_ change: VersionID) -> Self {
        var position = self
        position.since = max(self.since, change)
        position.change = max(self.change, self.isPastTombstones ? change.listed : change)
        return position
    }
}

extension VersionID {
    /// A lower bound on the `listedChange` of every item that changed after this version.
    fileprivate var listed: VersionID { self.before(entries: CatalogLimits.changeDelay) }
}

/// Walks the tree in sweeps, each for what has changed since the previous one began.
///
/// A child is *busy* if it has advanced in the change index during the pass. Following the index
/// would visit it again after every advance, so busy children come last, in the order of their
/// numbers, which never change. A folder becomes busy only once, so the first sweep reads a subtree
/// at most once more for each of its ancestors. In later sweeps, all children count as busy.
struct ChangeWalk {
    /// While a folder has more busy children than this, they are read in the order of the index.
    private static let maxBusy = CatalogLimits.rowsPerPage / 5

    let view: DriveView
    /// The requested folder.
    let top: Item
    /// The client's change number at the start of the pass.
    let since: VersionID
    var includesAncestors = false
    /// The change after which the contents of a moved or restored folder are reported.
    private let floor: VersionID
    /// The positions from `top` down to the current folder. Empty at the end of the pass.
    var positions: [ChangePosition]
    /// The unread busy children by depth, in descending order, or `nil` if there are too many.
    var busy: [Int: [ItemNumber]?] = [:]
    /// The tombstone from which the last `.left` entry came.
    private(set) var lastTombstone: ItemTombstone?

    /// Continues a pass at those positions of `start` that are still a path, or begins one.
    ///
    /// - Parameter hasArrived: Whether `top` itself counts as a folder that has arrived.
    init(
        below top: Item, since: VersionID, from start: [ChangePosition], _ view: DriveView,
        includesArrivedContents: Bool = false, hasArrived: Bool = false
    ) throws(StoreError) {
        let floor = includesArrivedContents ? VersionID(rawValue: 0) : since
        (self.view, self.top, self.since, self.floor) = (view, top, since, floor)
        let steps = try view.validDepth(start.lazy.map(\.folder), from: top.number)
        guard steps == 0 else {
            self.positions = start[..<steps].map { $0.notBefore(floor) }
            return
        }
        // Entering a folder reads all children that changed within `CatalogLimits.changeDelay`
        // before `since`. If its last change was a bulk upload, every idle poll would read that.
        let first = ChangePosition(entering: top, since: hasArrived ? floor : since)
        self.positions = top.change > first.since ? [first] : []
    }

    /// Examines one index row, and returns its entry if it has one.
    mutating func step() throws(StoreError) -> ItemChanges.Entry? {
        guard let position = self.positions.last else { return nil }
        if !position.isPastTombstones {
            if let row = try self.rows(of: Tables.tombstones, after: position).next() {
                let tombstone = try row.value()
                self.advance(to: tombstone.change, tombstone.number)
                guard !tombstone.isFromTrash else { return nil }
                self.lastTombstone = tombstone
                return try self.itemBelowTop(tombstone.number).map { .item($0) }
                    ?? .left(tombstone.number, from: position.folder)
            }
            self.positions[self.positions.count - 1].isPastTombstones = true
            self.advance(to: position.since.listed, ItemNumber(rawValue: .max))
            return nil
        }
        guard let item = try self.nextChild(after: position) else {
            self.busy.removeValue(forKey: self.positions.count)
            self.positions.removeLast()
            if self.positions.isEmpty, position.entered != self.top.change {
                // Something changed between two pages, possibly in a part that was already visited.
                // Positions come from the client, and must not go back beyond the validated
                // `since`.
                let since = max(position.entered, self.since)
                self.positions = [ChangePosition(entering: self.top, since: since)]
            }
            return nil
        }
        guard item.change > position.since else { return nil }
        let isChanged = item.revision > position.since
        if item.isFolder, self.positions.count < CatalogLimits.itemDepth {
            // A folder that moved between two pages may have been missed so far.
            let hasArrived = item.arrivedChange.map { $0 > position.since } ?? false
            self.positions.append(
                ChangePosition(entering: item, since: hasArrived ? self.floor : position.since))
        }
        return isChanged || self.includesAncestors ? .item(item) : nil
    }

    /// Returns the item, or `nil` if it is deleted or not below `top`.
    private func itemBelowTop(_ number: ItemNumber) throws(StoreError) -> Item? {
        guard let item = try self.view.item(number), item.isPresent,
            let folders = try self.view.folders(above: item),
            let start = folders.firstIndex(where: { $0.number == self.top.number })
        else { return nil }
        return folders[(start + 1)...].allSatisfy(\.isPresent) ? item : nil
    }

    private mutating func advance(to change: VersionID, _ item: ItemNumber) {
        self.positions[self.positions.count - 1].change = change
        self.positions[self.positions.count - 1].item = item
    }

    private func rows<Value>(
        of table: Table<Tables.ChangeKey, Value>, after position: ChangePosition
    ) -> TableCursor<Tables.ChangeKey, Value> {
        let last = (self.view.name, position.folder, (position.change, position.item))
        return self.view.view.scan(table.prefix(last.0, last.1).after(last))
    }

    /// Returns the next child from the folder's change index, and moves past it.
    private mutating func nextChild(after position: ChangePosition) throws(StoreError) -> Item? {
        let depth = self.positions.count
        if case .some(.some) = self.busy[depth] {
            guard let number = self.busy[depth]??.popLast() else { return nil }
            self.positions[depth - 1].lastBusy = number
            return try self.indexedItem(number)
        }
        guard let row = try self.rows(of: Tables.itemChanges, after: position).next() else {
            return nil
        }
        let item = try self.indexedItem(ItemNumber(atEndOf: row.key.bytes))
        let sweep = self.positions[0]
        let isBusy = sweep.since > self.since || item.listedChange > sweep.entered
        if isBusy, !self.busy.keys.contains(depth) {
            self.busy[depth] = .some(try self.busyChildren(after: position))
            return try self.nextChild(after: position)
        }
        self.advance(to: item.listedChange, item.number)
        return item
    }

    private func busyChildren(after position: ChangePosition) throws(StoreError) -> [ItemNumber]? {
        let rows = self.rows(of: Tables.itemChanges, after: position)
        var unread: [ItemNumber] = []
        for _ in 0...Self.maxBusy {
            guard let row = try rows.next() else { return unread.sorted(by: >) }
            let number = ItemNumber(atEndOf: row.key.bytes)
            if position.lastBusy.map({ number > $0 }) ?? true { unread.append(number) }
        }
        return nil
    }

    private func indexedItem(_ number: ItemNumber) throws(StoreError) -> Item {
        guard let item = try self.view.item(number) else {
            throw .corrupt("the change index refers to the missing item \(number)")
        }
        return item
    }
}
