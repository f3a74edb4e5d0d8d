import OrderedStorage
import Primitives
import Wire

/// Maintains `Tables.spellings`, by which a folder's children can be read in S3's order.
///
/// **The problem.** A folder's rows are ordered by folded name, but S3 lists by *spelling*: a
/// name's bytes, with a slash after a folder's. The rows `a/`, `a.txt` and `B` are listed as `B`,
/// `a.txt`, `a/`. A child is *plain* if its spelling is its key, like `a.txt`. The rows of plain
/// children are in the right order already, and an entry for each would slow down every upload.
/// But it isn't enough to index the others: to find `x.txt`, a reader would have to pass the rows
/// of `IMG_1` to `IMG_999999`.
///
/// **Invariant.** A child without an entry is plain, and so is the row before it, if there is one.
/// So the first child from any bound on is either the first entry or the first row from there on.
///
/// **Example.** A folder has the files `a` to `z`, and no entries. Adding `M2` gives an entry to it
/// and to `n`, whose row now follows it. If `n` is deleted, `o` gets one. A new `m3` gets
/// an entry too, because a cursor can't look back to see which row precedes it.
///
/// A subfolder is never plain, so it always has an entry. Its row in `Tables.subfolders` is written
/// and deleted with that.
struct SpellingIndex {
    /// Which children of a folder have entries. It changes at most once, from `empty`. Raw values
    /// are stored and never change.
    enum Extent: UInt8, WireMessage {
        /// Every child has an entry. The folder is older than its drive's index, or was small when
        /// it got its first child that isn't plain.
        case complete = 0
        /// No child has an entry, since the folder has only ever had plain children.
        case empty = 1
        /// Some plain children, which arrived while the extent was `empty`, may have no entry.
        case partial = 2
    }

    /// A child's place in its folder.
    struct Entry {
        let folder: ItemNumber
        let spelling: [UInt8]
        let key: [UInt8]

        /// Returns `nil` for an item that is nobody's child: the root, or one that was deleted.
        init?(_ item: Item) {
            guard item.isPresent, item.number != .root else { return nil }
            (self.folder, self.spelling, self.key) = (item.folder, item.spelling, item.name.key)
        }

        var isPlain: Bool { self.spelling == self.key }

        func row(in drive: BucketName) -> RowKey<ItemLocation> {
            Tables.spellings[drive, self.folder, self.spelling]
        }

        /// Returns `nil` for a file.
        func subfolderRow(in drive: BucketName) -> RowKey<Void>? {
            guard self.spelling.last == UInt8(ascii: "/") else { return nil }
            return Tables.subfolders[drive, self.folder, self.key]
        }
    }

    /// A child that has arrived in a folder, or left it.
    typealias Change = (entry: Entry, hasArrived: Bool)

    /// A folder with more earlier children than this becomes `partial` instead of `complete`.
    private static let maxChildrenAdopted = 8

    let tree: DriveTree

    /// Returns the sums of a new folder, which have its `Extent`.
    func sumsOfNewFolder(isImplicit: Bool = false) -> FolderSums {
        var sums = FolderSums(isImplicit: isImplicit)
        // The migration gives an entry to every item that it meets, in whatever folder.
        if self.tree.drive.derived.migrations.hasFinished(.spellings) { sums.spellings = .empty }
        return sums
    }

    /// Notes that an item's row is being written. `settle` updates the entries.
    func note(_ item: Item, over before: Item?) {
        guard self.tree.drive.derived.migrations.hasBegun(.spellings),
            before?.isPresent != item.isPresent || before?.folder != item.folder
                || before?.name != item.name
        else { return }
        if let left = before.flatMap(Entry.init) { self.tree.spellingChanges.append((left, false)) }
        if let arrived = Entry(item) { self.tree.spellingChanges.append((arrived, true)) }
    }

    /// Updates the entries for the changes that were noted.
    ///
    /// This must wait until the commands have ended. They hold copies of their folders, and would
    /// write an outdated `Extent` back.
    func settle() throws(StoreError) {
        let changes = exchange(&self.tree.spellingChanges, with: [])
        guard !changes.isEmpty else { return }
        let byFolder = Dictionary(grouping: changes, by: \.entry.folder)
        for (folder, changes) in byFolder.sorted(by: { $0.key < $1.key }) {
            try self.settle(changes, in: folder)
        }
    }

    /// Gives entries to some of the items that are older than the index. See `DriveMigration`.
    ///
    /// Meanwhile every folder counts as `complete`, so an item that is moved behind the position
    /// gets its entry from that move.
    func migrate(after position: [UInt8], maxRows: Int) throws(StoreError) -> [UInt8]? {
        let rows = Tables.items.prefix(self.tree.name)
        let cursor = self.tree.entry.view.scan(rows.after(suffix: position))
        var position = position
        for _ in 0..<maxRows {
            guard let row = try cursor.next() else { return nil }
            if let entry = Entry(try row.value()) { self.write((entry, true)) }
            position = Array(row.key.bytes[rows.prefix.count...])
        }
        return position
    }

    private func settle(_ changes: [Change], in number: ItemNumber) throws(StoreError) {
        // A purged folder can't be read, and its children must still take their entries along.
        guard let folder = try self.tree.view.item(number), var sums = folder.sums else {
            return changes.forEach(self.write)
        }
        if sums.spellings == .empty {
            guard changes.contains(where: { !$0.entry.isPlain }) else { return }
            let maxCount = changes.count + Self.maxChildrenAdopted
            let children = try self.tree.entry.view.values(
                Tables.children(of: number, in: self.tree.name), limit: maxCount + 1)
            sums.spellings = children.count <= maxCount ? .complete : .partial
            self.tree.folders.change(folder.with(\.content, .folder(sums)), from: folder)
            guard sums.spellings == .partial else {
                return children.compactMap(Entry.init).forEach { self.write(($0, true)) }
            }
        }
        changes.forEach(self.write)
        guard sums.spellings == .partial else { return }
        // A row that isn't plain may now precede one without an entry: either because it is new, or
        // because a plain one between them has left.
        let keys = changes.filter { $0.hasArrived != $0.entry.isPlain }.map(\.entry.key)
        try self.indexRows(after: keys, in: number)
    }

    /// Makes sure that the row which follows each of some keys has an entry.
    private func indexRows(after keys: [[UInt8]], in folder: ItemNumber) throws(StoreError) {
        guard !keys.isEmpty else { return }
        let rows = Tables.children(of: folder, in: self.tree.name)
        let cursor = self.tree.entry.view.scan(rows)
        var found: [UInt8] = []
        // Keys with the same successor share a seek. Otherwise each of 1,000 deleted neighbors
        // would step over the deletions of all the others.
        for key in keys.sorted(by: KeyOrder.precedes) where !KeyOrder.precedes(key, found) {
            cursor.seek(rows.after(suffix: key))
            guard let row = try cursor.next(), let entry = Entry(try row.value()) else { return }
            if entry.isPlain { self.write((entry, true)) }
            found = entry.key
        }
    }

    private func write(_ change: Change) {
        let location = ItemLocation.child(of: change.entry.folder, key: change.entry.key)
        self.tree.entry.put(
            change.entry.row(in: self.tree.name), change.hasArrived ? location : nil)
        guard let row = change.entry.subfolderRow(in: self.tree.name) else { return }
        if change.hasArrived {
            self.tree.entry.replace([], with: [row])
        } else {
            self.tree.entry.delete(row)
        }
    }
}

extension Item {
    /// The item's part of an S3 key. A folder's ends in a slash, so that it sorts with its
    /// descendants.
    var spelling: [UInt8] { self.isFolder ? self.name.utf8 + [UInt8(ascii: "/")] : self.name.utf8 }
}
