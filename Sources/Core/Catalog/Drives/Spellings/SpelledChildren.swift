import OrderedStorage
import Primitives

/// Reads a folder's children in the byte order of `Item.spelling`.
protocol SpelledChildren {
    /// Returns the first child whose spelling doesn't precede `bound`, or `nil` if there is none.
    /// A bound must not precede that of an earlier call.
    mutating func first(from bound: [UInt8]) throws(StoreError) -> Item?
}

/// Merges a folder's rows with its entries in the `SpellingIndex`. A call reads at most three rows.
struct IndexedChildren: SpelledChildren {
    private let view: CatalogView
    private let drive: BucketName
    private var rows: ForwardSearch<Tables.ItemKey, Item>
    private var entries: ForwardSearch<Tables.SpellingKey, ItemLocation>

    init(of folder: ItemNumber, in drive: DriveView) {
        (self.view, self.drive) = (drive.view, drive.name)
        self.rows = ForwardSearch(Tables.children(of: folder, in: drive.name))
        self.entries = ForwardSearch(Tables.spellings.prefix(drive.name, folder))
    }

    mutating func first(from bound: [UInt8]) throws(StoreError) -> Item? {
        let entry = try self.entries.first(from: bound, in: self.view)
        if let next = try self.rows.first(from: bound, in: self.view),
            entry.map({ !KeyOrder.precedes($0.suffix, next.suffix) }) ?? true
        {
            let item = try next.row.value()
            // Otherwise the first plain child after this row has an entry, so no need to look on.
            if item.spelling == next.suffix { return item }
        }
        guard let entry else { return nil }
        guard let item = try self.view.get(Tables.items[self.drive, try entry.row.value()]),
            item.spelling == entry.suffix
        else { throw .corrupt("drive \(self.drive) lacks an item that its spelling index has") }
        return item
    }
}

/// Finds the first row from each of some ascending bounds on. It reads at most one row for each.
private struct ForwardSearch<Key: KeyFormat, Value> {
    /// A row, and its key without the prefix that all rows share.
    typealias Found = (suffix: [UInt8], row: ScannedRow<Key, Value>)

    private let rows: RowRange<Key, Value>
    private var cursor: TableCursor<Key, Value>?
    /// The row that the cursor has returned last, or `nil` at its end.
    private var found: Found?

    init(_ rows: RowRange<Key, Value>) { self.rows = rows }

    mutating func first(from bound: [UInt8], in view: CatalogView) throws(StoreError) -> Found? {
        let prefix = self.rows.prefix
        if let cursor {
            guard let found, KeyOrder.precedes(found.suffix, bound) else { return self.found }
            // A step is much cheaper than a seek.
            let isNext = bound.last == 0 && bound.dropLast().elementsEqual(found.suffix)
            if !isNext { cursor.seek(self.rows.from(prefix + bound)) }
        } else {
            self.cursor = view.scan(self.rows.from(prefix + bound))
        }
        self.found = try self.cursor?.next().map { (Array($0.key.bytes[prefix.count...]), $0) }
        return self.found
    }
}

/// Sorts the children in a drive that still awaits `DriveMigration.spellings`.
///
/// Each batch reads the whole folder, and keeps the smallest spellings. So memory use is bounded by
/// the batch, regardless of the folder's size.
struct UnindexedChildren: SpelledChildren {
    private typealias Child = (spelling: [UInt8], item: Item)

    private let drive: DriveView
    private let folder: ItemNumber
    private let upper: [UInt8]
    private var batch: ArraySlice<Child> = []
    /// The size of the next batch, or `nil` after the last.
    private var batchCount: Int?

    /// Prepares to read about `count` children. Those after `upper` may be left out, and if that
    /// ends in a slash, all but that subfolder.
    init(of folder: ItemNumber, in drive: DriveView, through upper: [UInt8], count: Int) {
        (self.drive, self.folder, self.upper, self.batchCount) = (drive, folder, upper, count)
    }

    mutating func first(from bound: [UInt8]) throws(StoreError) -> Item? {
        self.batch = self.batch.drop { KeyOrder.precedes($0.spelling, bound) }
        if self.batch.isEmpty, let count = self.batchCount {
            self.batch = try self.children(from: bound, maxCount: count)[...]
            // Batches grow, because one may add nothing to a page.
            self.batchCount =
                self.batch.count < count ? nil : min(8 * count, CatalogLimits.itemPage)
        }
        return self.batch.first?.item
    }

    private func children(from bound: [UInt8], maxCount: Int) throws(StoreError) -> [Child] {
        var rows = Tables.children(of: self.folder, in: self.drive.name)
        if self.upper.last == UInt8(ascii: "/") {
            let key = rows.prefix + FoldedName.of(String(repairing: self.upper.dropLast()))
            (rows.start, rows.end) = (key, key + [0])
        }
        var children: [Child] = []
        func shorten() {
            children.sort { KeyOrder.precedes($0.spelling, $1.spelling) }
            children.removeLast(max(0, children.count - maxCount))
        }
        let cursor = self.drive.view.scan(rows)
        while let item = try cursor.next()?.value() {
            let spelling = item.spelling
            guard !KeyOrder.precedes(spelling, bound), !KeyOrder.precedes(self.upper, spelling)
            else { continue }
            children.append((spelling, item))
            // Sorting only when the list has doubled spreads its cost over many children.
            if children.count > 2 * maxCount { shorten() }
        }
        shorten()
        return children
    }
}
