import OrderedStorage
import Primitives
import Wire

/// Returns one page of everything below a folder, depth first, with each folder before its
/// contents.
@Wire public struct TreeQuery: SubjectQuery, SnapshotQuery {
    public static let rules = QueryRules(tag: 216, mayAnswerFromMemory: false)

    @Label("below") public let folder: ItemPath
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public var subject: Subject
    /// The previous page's `next`, or empty for the first page.
    @Limit(CatalogLimits.itemDepth) public private(set) var start: [TreePosition] = []
    @Limit(CatalogLimits.itemPage) public private(set) var limit: Int = CatalogLimits.itemPage
    public var snapshot: UInt64?
    /// See `SnapshotQuery.filtered(page:current:)`.
    public private(set) var acceptsPlaceholders = false

    public func answer(in drive: DriveView, from view: CatalogView) throws -> TreePage {
        let target = try drive.require(self.folder, for: self.subject)
        guard target.item.isFolder else { throw DriveRefusal.noSuchItem }
        var walk = try TreeWalk(below: target.item.number, in: drive, from: self.start)
        walk.hidesNames = self.acceptsPlaceholders
        let interrupted = self.start.dropFirst(walk.positions.count).map(\.folder)
        var items: [Item] = []
        var budget = PageBudget(self.limit, in: view)
        while !budget.isSpent, let item = try walk.next() { budget.step(adding: item, to: &items) }
        return TreePage(
            folder: target.located,
            items: Page(items, next: WalkCursor(walk.positions)), interrupted: interrupted,
            snapshot: self.snapshot)
    }

    public func filtered(page: TreePage, current: CatalogView) throws(StoreError) -> TreePage? {
        var filter = ShareFilter(share: page.folder.top, in: current.drive(self.drive))
        let folder = try filter.apply(to: page.folder)
        var items: [Item] = []
        for item in page.items.items { items.append(try filter.apply(to: item)) }
        // By starting at names of their choice, a reader could bisect a withheld one.
        let mayWithhold = self.acceptsPlaceholders && !self.start.contains(where: \.hasName)
        guard mayWithhold || !filter.hasWithheld else { return nil }
        return TreePage(
            folder: folder, items: Page(items, next: page.items.next),
            interrupted: page.interrupted, snapshot: page.snapshot)
    }
}

/// One page of a `TreeQuery`.
@Wire public struct TreePage: WireMessage, Equatable {
    public let folder: LocatedItem
    public let items: Page<Item, WalkCursor<TreePosition>>
    /// The folders that the previous page ended in, and whose remaining contents are skipped
    /// because they or an ancestor have since been moved or deleted.
    @Limit(CatalogLimits.itemDepth) public let interrupted: [ItemNumber]
    /// See `SnapshotQuery.snapshot`.
    public let snapshot: UInt64?
    /// The start of the next page, or empty if this is the last one.
    public var next: [TreePosition] { self.items.next?.positions ?? [] }
}

/// The position of a `TreeWalk` in one folder.
@Wire public struct TreePosition: WireMessage, Equatable {
    public let folder: ItemNumber
    /// The `ItemName.key` or `mark` of the last child visited, or `nil` if there is none yet.
    @Limit(CatalogLimits.itemKeyBytes.upperBound) fileprivate var after: [UInt8]?

    fileprivate var hasName: Bool { self.after.map { $0.first != 0 } ?? false }

    /// Identifies an item at its current place without its name. No name begins with a zero byte.
    fileprivate static func mark(of item: Item) -> [UInt8] {
        [0] + item.placedChange.encoded
            + withUnsafeBytes(of: item.number.rawValue.bigEndian) { Array($0) }
    }

    /// Returns the key after which the walk continues. If a marked child has moved, that is `nil`,
    /// and the folder is listed again.
    fileprivate func lastKey(in drive: DriveView) throws(StoreError) -> [UInt8]? {
        guard let after, !self.hasName else { return self.after }
        let number = ItemNumber(rawValue: after.suffix(8).reduce(0) { $0 << 8 | UInt64($1) })
        guard let item = try drive.item(number), item.isPresent, item.folder == self.folder,
            Self.mark(of: item) == after
        else { return nil }
        return item.name.key
    }
}

/// A depth-first walk over the items below a folder, which can be resumed from its positions.
struct TreeWalk {
    private let drive: DriveView
    /// The positions from the top down to the current folder. Empty at the end.
    private(set) var positions: [TreePosition]
    /// The remaining children of the current folder, or `nil` if it has just changed.
    private var children: TableCursor<Tables.ItemKey, Item>?
    /// Whether new positions have marks instead of names.
    ///
    /// Positions go to the client as its cursor. If a page ends with an item that `ShareFilter`
    /// withholds, a position by name would reveal that name.
    var hidesNames = false

    /// - Parameter start: The positions of an earlier walk. Those that are no longer on a path from
    ///   `folder` are dropped.
    init(
        below folder: ItemNumber, in drive: DriveView, from start: [TreePosition]
    ) throws(StoreError) {
        let depth = try drive.validDepth(start.lazy.map(\.folder), from: folder)
        self.drive = drive
        self.positions = depth == 0 ? [TreePosition(folder: folder)] : Array(start[..<depth])
    }

    /// Returns the next item, or `nil` at the end.
    mutating func next() throws(StoreError) -> Item? {
        while let position = self.positions.last {
            let children = try self.children(after: position)
            self.children = nil
            guard let item = try children.next()?.value() else {
                self.positions.removeLast()
                continue
            }
            self.positions[self.positions.count - 1].after =
                self.hidesNames ? TreePosition.mark(of: item) : item.name.key
            if item.isFolder, self.positions.count < CatalogLimits.itemDepth {
                self.positions.append(TreePosition(folder: item.number))
            } else {
                self.children = children
            }
            return item
        }
        return nil
    }

    private func children(
        after position: TreePosition
    ) throws(StoreError) -> TableCursor<Tables.ItemKey, Item> {
        if let children { return children }
        let rows = Tables.children(of: position.folder, in: self.drive.name)
        return self.drive.view.scan(rows.after(suffix: try position.lastKey(in: self.drive)))
    }
}
