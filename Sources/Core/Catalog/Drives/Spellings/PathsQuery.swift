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
        let isIndexed = try drive.row()?.derived.migrations.hasFinished(.spellings) ?? false
        var listing = PathListing(drive, self.list, isIndexed: isIndexed)
        if self.list.limit > 0 { _ = try listing.visit(root, path: []) }
        return listing.page
    }
}

/// Walks a drive in the byte order of paths. It seeks past whatever can't add to the page.
private struct PathListing {
    private let drive: DriveView
    private let list: ListObjects
    /// Whether the drive's `SpellingIndex` is complete.
    private let isIndexed: Bool
    private var budget: PageBudget
    private(set) var page = ObjectPage()
    private var end: ListStart
    /// The most recent common prefix. Further paths with this prefix add nothing to the page.
    private var lastCommonPrefix: [UInt8]?
    /// A path that no file which is still to be listed precedes.
    private var lowerBound: [UInt8]

    private static let slash = UInt8(ascii: "/")
    /// No UTF-8 contains this byte, so a prefix with it sorts after all texts with that prefix.
    private static let endBytes: [UInt8] = [0xff]
    /// The ETag of an empty S3 object: the MD5 of zero bytes.
    private static let emptyETag = ObjectETag("d41d8cd98f00b204e9800998ecf8427e")

    init(_ drive: DriveView, _ list: ListObjects, isIndexed: Bool) {
        self.drive = drive
        self.list = list
        self.isIndexed = isIndexed
        self.budget = PageBudget(list.limit, in: drive.view)
        self.end = list.start
        self.lowerBound = Self.lowerBound(of: list, after: nil)
    }

    private struct Child {
        /// The full path. A folder's ends in a slash, so that it sorts with its descendants.
        let path: [UInt8]
        let item: Item
    }

    /// Adds a folder's contents to the page. Returns `false` if the page is full.
    mutating func visit(_ folder: Item, path: [UInt8]) throws(StoreError) -> Bool {
        let upper = Self.part(of: self.list.prefix + Self.endBytes, in: path) ?? Self.endBytes
        // A page also reads the child at its start, and one that shows that more follow.
        var children: any SpelledChildren =
            self.isIndexed
            ? IndexedChildren(of: folder.number, in: self.drive)
            : UnindexedChildren(
                of: folder.number, in: self.drive, through: upper, count: self.list.limit + 2)
        var bound: [UInt8] = []
        while true {
            if let lower = Self.part(of: self.lowerBound, in: path), KeyOrder.precedes(bound, lower)
            {
                bound = lower
            }
            guard !KeyOrder.precedes(upper, bound), let item = try children.first(from: bound)
            else { return true }
            let spelling = item.spelling
            let child = Child(path: path + spelling, item: item)
            if self.mayList(child.path, isFolder: item.isFolder), try !self.add(child) {
                return false
            }
            bound.replaceSubrange(bound.indices, with: spelling)
            bound.append(0)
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
            self.lowerBound = Self.lowerBound(of: self.list, after: common)
            guard try self.hasPathsAfterStart(below: common) else { return true }
            guard self.hasCapacity() else { return false }
            self.append(.commonPrefix(common))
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
        self.append(.entry(object))
        self.end = .after(child.path)
        return true
    }

    private mutating func append(_ key: ListedKey<ListedObject>) {
        self.budget.step(adding: key, sizeBytes: key.sizeBytes, to: &self.page.items)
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
                bucket: self.list.bucket, prefix: common, start: self.list.start, limit: 1),
            isIndexed: self.isIndexed)
        _ = try probe.visit(root, path: [])
        return !probe.page.isEmpty
    }

    /// Returns whether another entry fits. If not, records the start of the next page.
    private mutating func hasCapacity() -> Bool {
        guard self.budget.isSpent else { return true }
        self.page.next = self.end
        return false
    }

    private static func lowerBound(of list: ListObjects, after commonPrefix: [UInt8]?) -> [UInt8] {
        var bounds = [list.prefix]
        if let commonPrefix { bounds.append(commonPrefix + Self.endBytes) }
        switch list.start {
        case .beginning: break
        case .after(let key): bounds.append(key)
        case .afterPrefix(let passed): bounds.append(passed + Self.endBytes)
        }
        return bounds.max(by: KeyOrder.precedes) ?? []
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
