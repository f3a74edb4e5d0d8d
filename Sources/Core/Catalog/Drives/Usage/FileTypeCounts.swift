import OrderedStorage
import Primitives
import Wire

/// A drive's files by type. Until a drive has these counts, no command writes to
/// `Tables.itemsBySize` for it.
///
/// Older files are counted in the order of their numbers, while users change them. A number never
/// changes, so an item is in `types` exactly if its number is at most `countedThrough`. If the
/// count has reached 500, renaming item 300 moves its bytes to another type. Renaming item 700
/// changes nothing, and the count later finds it under its new name.
@Wire public struct FileTypeCounts: WireMessage, Equatable {
    /// The number and size of the files of one type, including those in the trash.
    @Wire public struct Total: WireMessage, Equatable {
        public let type: ItemType
        public internal(set) var files: UInt64 = 0
        public internal(set) var bytes: UInt64 = 0
    }

    /// The types that have files, in the order of `ItemType`.
    @Limit(ItemType.allCases.count) public internal(set) var types: [Total] = []
    /// The last item that was counted, or `nil` once all are.
    var countedThrough: ItemNumber?
    /// The last old version that was ranked, or `nil` once all are.
    var rankedThrough: KeySuffix?

    public var isComplete: Bool { self.countedThrough == nil && self.rankedThrough == nil }

    /// Returns the type under which an item counts, or `nil` if it doesn't.
    ///
    /// Changing an extension's type needs a migration that counts again. Otherwise deleting a file
    /// would subtract it from a type that it was never added to.
    public static func countedType(of item: Item) -> ItemType? {
        if case .purged = item.state { return nil }
        return item.isFolder ? nil : item.format.type
    }

    fileprivate mutating func add(_ item: Item, sign: Int64) {
        guard self.countedThrough.map({ item.number <= $0 }) ?? true,
            let type = Self.countedType(of: item)
        else { return }
        let index = self.types.firstIndex { $0.type.rawValue >= type.rawValue } ?? self.types.count
        if index == self.types.count || self.types[index].type != type {
            self.types.insert(Total(type: type), at: index)
        }
        self.types[index].files = self.types[index].files.adding(sign)
        self.types[index].bytes = self.types[index].bytes.adding(sign * Int64(clamping: item.bytes))
        if self.types[index].files == 0 { self.types.remove(at: index) }
    }
}

/// The lists of `Tables.itemsBySize`. The files API exposes the case names.
public enum SizeRanking: UInt8, CaseIterable, WireMessage {
    case files, folders, versions

    /// Anything smaller isn't ranked, so that storing a small file writes no further row.
    public static let minBytes: UInt64 = 10 << 10
    /// A folder is ranked by the leading bits of its size, so that it moves only when that has
    /// changed by about 1 %, and not with every write below it.
    private static let folderBits = 8

    fileprivate static func keys(of item: Item?, in drive: BucketName) -> [RowKey<Void>] {
        guard let item, item.isPresent, item.number != .root, item.bytes >= Self.minBytes else {
            return []
        }
        let list: Self = item.isFolder ? .folders : .files
        let shift = item.isFolder ? 64 - item.bytes.leadingZeroBitCount - Self.folderBits : 0
        let rank = (item.bytes >> shift) << shift
        return [
            Tables.itemsBySize[drive, list.rawValue, (rank, item.number, VersionID(rawValue: 0))]
        ]
    }

    fileprivate static func keys(
        of version: FileVersion?, of file: ItemNumber, in drive: BucketName
    ) -> [RowKey<Void>] {
        guard let head = version?.file.head, head.size >= Self.minBytes else { return [] }
        return [Tables.itemsBySize[drive, Self.versions.rawValue, (head.size, file, head.version)]]
    }
}

extension Drive {
    /// The drive's files by type, or `nil` if counting hasn't begun.
    public var typeCounts: FileTypeCounts? { self.derived.typeCounts }
}

/// Keeps a drive's `FileTypeCounts` and its rankings by size.
struct SpaceCounter {
    let tree: DriveTree

    /// Updates the counts and the rankings for an item's row that is being written.
    func count(_ item: Item, over before: Item?) {
        guard var counts = self.tree.drive.typeCounts else { return }
        self.tree.entry.replace(
            SizeRanking.keys(of: before, in: self.tree.name),
            with: SizeRanking.keys(of: item, in: self.tree.name))
        guard !item.isFolder else { return }
        if let before { counts.add(before, sign: -1) }
        counts.add(item, sign: 1)
        if counts != self.tree.drive.typeCounts { self.tree.drive.derived.typeCounts = counts }
    }

    /// Updates the ranking for an old version that is being added or deleted.
    func rank(_ version: FileVersion?, over before: FileVersion?, of file: ItemNumber) {
        guard self.tree.drive.typeCounts != nil else { return }
        self.tree.entry.replace(
            SizeRanking.keys(of: before, of: file, in: self.tree.name),
            with: SizeRanking.keys(of: version, of: file, in: self.tree.name))
    }

    /// Begins or continues to count what was stored before the drive had counts, for up to
    /// `left` rows.
    func resume(_ left: inout Int) throws(StoreError) {
        var counts =
            self.tree.drive.typeCounts
            ?? FileTypeCounts(countedThrough: ItemNumber.none, rankedThrough: KeySuffix([]))
        guard !counts.isComplete else { return }
        let view = self.tree.entry.view
        if let last = counts.countedThrough {
            let cursor = view.scan(
                Tables.itemLocations.prefix(self.tree.name).after((self.tree.name, last)))
            while left > 0 {
                let row = try cursor.next()
                counts.countedThrough = try row?.fields().1
                guard let row else { break }
                left -= 1
                guard let item = try self.tree.view.item(at: row.value()) else { continue }
                counts.add(item, sign: 1)
                self.tree.entry.replace([], with: SizeRanking.keys(of: item, in: self.tree.name))
            }
        }
        if let last = counts.rankedThrough {
            let rows = Tables.fileVersions.prefix(self.tree.name)
            let cursor = view.scan(rows.after(suffix: last.bytes))
            while left > 0 {
                let row = try cursor.next()
                counts.rankedThrough = row.map {
                    KeySuffix(Array($0.key.bytes[rows.prefix.count...]))
                }
                guard let row else { break }
                left -= 1
                let (version, file) = (try row.value(), try row.fields().1)
                self.tree.entry.replace(
                    [], with: SizeRanking.keys(of: version, of: file, in: self.tree.name))
            }
        }
        self.tree.drive.derived.typeCounts = counts
    }
}
