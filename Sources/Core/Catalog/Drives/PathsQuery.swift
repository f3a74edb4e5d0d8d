import OrderedStorage
import Primitives
import Wire

/// Lists a drive like an S3 bucket: returns one page of files in the byte order of their paths. An
/// empty folder appears as a key that ends in a slash.
@Wire public struct PathsQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 70, mayAnswerFromMemory: false)

    @Label("_") public let list: ListObjects
    @Label("for") @Convertible public let subject: Subject

    public var drive: BucketName { self.list.bucket }

    public func answer(in drive: DriveView, from view: CatalogView) throws -> ObjectPage {
        let root = try drive.require(ItemPath(), for: self.subject).item
        var listing = PathListing(drive, self.list)
        if self.list.limit > 0 { _ = try listing.visit(root, path: []) }
        return listing.page
    }
}

/// Walks a drive in the byte order of paths, although folders store their children by folded name.
///
/// For example, the children `a/`, `a.txt` and `B` are stored in that order, but S3 lists `B`,
/// `a.txt`, `a/…`. No cursor gives that order, so each batch keeps the smallest paths that follow
/// the previous one. A `SpellingScan` skips the rows that can't be among them.
private struct PathListing {
    private let drive: DriveView
    private let list: ListObjects
    private var budget: PageBudget
    private(set) var page = ObjectPage()
    private var end: ListStart
    /// The most recent common prefix. Further paths with this prefix add nothing to the page.
    private var lastCommonPrefix: [UInt8]?

    private static let slash = UInt8(ascii: "/")
    private static let endBytes = [SpellingScan.endByte]
    /// The ETag of an empty S3 object: the MD5 of zero bytes.
    private static let emptyETag = ObjectETag("d41d8cd98f00b204e9800998ecf8427e")

    init(_ drive: DriveView, _ list: ListObjects) {
        self.drive = drive
        self.list = list
        self.budget = PageBudget(list.limit, in: drive.view)
        self.end = list.start
    }

    private struct Child {
        /// The full path. A folder's ends in a slash, so that it sorts with its descendants.
        let path: [UInt8]
        let item: Item
    }

    /// Adds a folder's contents to the page. Returns `false` if the page is full.
    mutating func visit(_ folder: Item, path: [UInt8]) throws(StoreError) -> Bool {
        var last: [UInt8]?
        var batchCount = self.list.limit + 1
        while true {
            let children = try self.children(of: folder, path, after: last, maxCount: batchCount)
            for child in children {
                guard try self.add(child) else { return false }
                last = child.path
            }
            guard children.count == batchCount else { return true }
            // Grow the batch: each one may scan the whole folder, and may add nothing to the page.
            batchCount = min(8 * batchCount, CatalogLimits.itemPage)
        }
    }

    private mutating func add(_ child: Child) throws(StoreError) -> Bool {
        let common = CatalogView.commonPrefix(
            of: child.path[...], after: self.list.prefix.count, self.list.delimiter)
        if let common {
            guard self.lastCommonPrefix != common,
                CatalogLimits.objectKeyBytes.contains(common.count)
            else { return true }
            self.lastCommonPrefix = common
            guard try self.hasPathsAfterStart(below: common) else { return true }
            guard self.hasCapacity() else { return false }
            self.budget.step(adding: .commonPrefix(common), to: &self.page.items)
            self.end = .afterPrefix(common)
            return true
        }
        // Paths that exceed S3's key length are skipped, with everything below them.
        guard CatalogLimits.objectKeyBytes.contains(child.path.count) else { return true }
        if let sums = child.item.sums, !sums.isEmpty {
            return try self.visit(child.item, path: child.path)
        }
        guard child.path.starts(with: self.list.prefix), self.isAfterStart(child.path),
            let key = ObjectKey(utf8: child.path),
            let emptyETag = Self.emptyETag
        else { return true }
        guard self.hasCapacity() else { return false }
        let item = child.item
        let object =
            item.file.map { ListedObject(child.path, $0.head) }
            ?? ListedObject(
                key: key, version: item.revision, size: 0, modified: item.updated,
                etag: emptyETag, checksums: [])
        self.budget.step(adding: .entry(object), to: &self.page.items)
        self.end = .after(child.path)
        return true
    }

    /// Returns whether any path with the common prefix sorts after the start key, which may itself
    /// have that prefix.
    private func hasPathsAfterStart(below common: [UInt8]) throws(StoreError) -> Bool {
        guard case .after(let key) = self.list.start, key.starts(with: common),
            let root = try self.drive.item(.root)
        else { return true }
        var probe = PathListing(
            self.drive,
            ListObjects(
                bucket: self.list.bucket, prefix: common, start: self.list.start, limit: 1))
        _ = try probe.visit(root, path: [])
        return !probe.page.isEmpty
    }

    /// Returns whether another entry fits. If not, records the start of the next page.
    private mutating func hasCapacity() -> Bool {
        guard self.budget.isSpent else { return true }
        self.page.next = self.end
        return false
    }

    /// Returns the first `maxCount` children after `last` that may contribute to the page. Memory
    /// use is bounded by `maxCount`, regardless of the folder's size.
    private func children(
        of folder: Item, _ path: [UInt8], after last: [UInt8]?, maxCount: Int
    ) throws(StoreError) -> [Child] {
        var scan = SpellingScan(
            of: folder.number, in: self.drive,
            from: Self.part(of: self.lowerBound(after: last), in: path) ?? [],
            through: Self.part(of: self.list.prefix + Self.endBytes, in: path) ?? Self.endBytes)
        var children: [Child] = []
        func shorten() {
            children.sort { $0.path.lexicographicallyPrecedes($1.path) }
            children.removeLast(max(0, children.count - maxCount))
        }
        var (readCount, nextNarrowing) = (0, 0)
        while let item = try scan.next() {
            readCount += 1
            let childPath = path + item.name.utf8 + (item.isFolder ? [Self.slash] : [])
            if self.mayList(childPath, isFolder: item.isFolder),
                last.map({ $0.lexicographicallyPrecedes(childPath) }) ?? true,
                self.lastCommonPrefix.map({ !childPath.starts(with: $0) }) ?? true
            {
                children.append(Child(path: childPath, item: item))
            }
            // Sorting only when the list has doubled spreads its cost over many children.
            if children.count > 2 * maxCount { shorten() }
            // Once the batch is full, only smaller paths than its last can get in. Narrowing the
            // scan to them folds names, so it too waits until the work has doubled.
            guard children.count >= maxCount, readCount >= nextNarrowing else { continue }
            shorten()
            scan.narrow(through: Array(children[maxCount - 1].path[path.count...]))
            nextNarrowing = 2 * readCount
        }
        shorten()
        return children
    }

    /// Returns a path that no file which is still to be listed precedes.
    private func lowerBound(after last: [UInt8]?) -> [UInt8] {
        var bounds = [self.list.prefix, last ?? []]
        if let lastCommonPrefix { bounds.append(lastCommonPrefix + Self.endBytes) }
        switch self.list.start {
        case .beginning: break
        case .after(let key): bounds.append(key)
        case .afterPrefix(let passed): bounds.append(passed + Self.endBytes)
        }
        return bounds.max { $0.lexicographicallyPrecedes($1) } ?? []
    }

    /// Returns the part of a bound that concerns a folder's children, or `nil` if it lies outside
    /// the folder. For `a/b/c` in `a/`, that is `b/`.
    private static func part(of bound: [UInt8], in folder: [UInt8]) -> [UInt8]? {
        guard bound.starts(with: folder) else { return nil }
        let rest = bound[folder.count...]
        return Array(rest.firstIndex(of: Self.slash).map { rest[...$0] } ?? rest)
    }

    /// Returns whether the path itself sorts after the start. A folder is visited again if the
    /// start key is below it, and may be empty by then.
    private func isAfterStart(_ path: [UInt8]) -> Bool {
        switch self.list.start {
        case .beginning: true
        case .after(let key): key.lexicographicallyPrecedes(path)
        case .afterPrefix(let passed):
            !path.starts(with: passed) && passed.lexicographicallyPrecedes(path)
        }
    }

    /// Returns whether the path, or a descendant, can match the prefix and sort after the start.
    private func mayList(_ path: [UInt8], isFolder: Bool) -> Bool {
        let prefix = self.list.prefix
        guard path.starts(with: prefix) || isFolder && prefix.starts(with: path) else {
            return false
        }
        if self.isAfterStart(path) { return true }
        guard isFolder else { return false }
        return switch self.list.start {
        case .beginning: true
        case .after(let key): key.starts(with: path)
        case .afterPrefix(let passed): path != passed && passed.starts(with: path)
        }
    }
}
