import Catalog
import OrderedStorage
import Primitives

/// Lists the current files and folders of a drive, depth first, or the objects of a bucket.
/// Blocking.
struct FileWalk: Sendable {
    struct Entry: Sendable {
        /// The path in the target. An object's key may make it invalid.
        let path: [UInt8]
        /// `nil` for a folder.
        let file: StoredFile?
    }

    /// `drives/NAME` or `buckets/NAME`.
    let root: [UInt8]
    private(set) var isFinished = false
    private var isStarted = false
    private let name: BucketName
    private let state: any OrderedReader
    private let report: FileExport.Report
    /// The folders of a drive from its root down, each with its remaining children.
    private var folders: [(path: [UInt8], children: RowScan<Item>)] = []
    private var objects: RowScan<ObjectHead>?

    private static let slash = UInt8(ascii: "/")

    init(_ bucket: Bucket, in state: any OrderedReader, report: @escaping FileExport.Report) {
        self.root = Array("\(bucket.isDrive ? "drives" : "buckets")/\(bucket.name)".utf8)
        self.name = bucket.name
        self.state = state
        self.report = report
        if bucket.isDrive {
            self.enter(.root, at: self.root)
        } else {
            self.objects = RowScan(
                state, CatalogFamilies.heads, FileRows.objects(in: bucket.name).keys)
        }
    }

    /// Returns the next entries. The first of all is the root.
    mutating func next(limit: Int) -> [Entry] {
        var entries = self.isStarted ? [] : [Entry(path: self.root, file: nil)]
        self.isStarted = true
        while entries.count < limit, !self.isFinished {
            let entry = self.objects == nil ? self.nextItem() : self.nextObject()
            if let entry { entries.append(entry) } else { self.isFinished = true }
        }
        return entries
    }

    private mutating func nextItem() -> Entry? {
        while let last = self.folders.indices.last {
            guard let (_, item) = self.folders[last].children.next() else {
                let folder = self.folders.removeLast()
                self.finish(folder.path, error: folder.children.error)
                continue
            }
            let path = self.folders[last].path + [Self.slash] + item.name.utf8
            if item.isFolder { self.enter(item.number, at: path) }
            return Entry(path: path, file: item.file)
        }
        return nil
    }

    private mutating func enter(_ folder: ItemNumber, at path: [UInt8]) {
        guard self.folders.count <= CatalogLimits.itemDepth else {
            return self.finish(path, error: "the folder is nested too deeply")
        }
        let children = FileRows.children(of: folder, in: self.name).keys
        self.folders.append((path, RowScan(self.state, CatalogFamilies.rows, children)))
    }

    private mutating func nextObject() -> Entry? {
        guard let (key, head) = self.objects?.next() else {
            self.finish(self.root, error: self.objects?.error)
            return nil
        }
        let prefix = FileRows.objects(in: self.name).keys.start
        let path = self.root + [Self.slash] + key.dropFirst(prefix.count)
        // S3 clients represent a folder as an empty object.
        if path.last == Self.slash, head.size == 0 {
            return Entry(path: path.dropLast(), file: nil)
        }
        return Entry(path: path, file: StoredFile(head: head, details: FileDetails()))
    }

    private func finish(_ folder: [UInt8], error: String?) {
        if let error { self.report(.unreadable("some entries of \(folder.text)", reason: error)) }
    }
}
