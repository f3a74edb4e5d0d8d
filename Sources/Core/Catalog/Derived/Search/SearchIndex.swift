import OrderedStorage
import Primitives

/// A drive's names, types and dates, packed so that a search can scan them all.
///
/// It is soft state, derived from the rows when a search needs it, so writes don't pay for it. Each
/// folder's entry has the change number that its children are indexed up to. An update descends
/// only into folders that have changed since, as the change feed does.
struct SearchIndex: Sendable {
    struct Entry: Sendable {
        let number: ItemNumber
        /// The position of the parent's entry, or `detached`.
        var parent = Entry.detached
        var nameStart: UInt32 = 0
        var nameCount: UInt16 = 0
        var type = ItemType.other
        /// The type by the uploader's media type alone.
        var declaredType = ItemType.other
        /// The position in the `TextIndex`, or one of its constants.
        var text = TextIndex.noText
        var modified: Int64 = 0
        var updated: Int64 = 0
        /// The position in `PhotoIndex.files`.
        var photo: Int32?
        /// A file's manifest, or the change number that a folder's children are indexed up to.
        var content = VersionID(position: 0)

        /// The parent of the root, and of items in the trash. A folder there keeps its contents.
        static let detached: Int32 = -1

        var isPhoto: Bool { self.type == .image || self.type == .video }
        var name: Range<Int> { Int(self.nameStart)..<Int(self.nameStart) + Int(self.nameCount) }
    }

    /// A key range that is still to be read for a folder.
    private struct Scan: Sendable {
        enum Rows { case children, tombstones, changes }

        let rows: Rows
        let folder: Int32
        let since: VersionID
        /// The last key that was read.
        var after: [UInt8]?
    }

    /// An entry and its share of `positions`.
    private static let bytesPerItem = MemoryLayout<Entry>.stride + 32
    /// The cost of looking up a row, in rows read in sequence.
    static let lookupCost = 2
    /// How much of a folded name is kept. Korean grows to three times its size, and stays whole.
    /// Only ligatures such as U+FDFA grow more.
    private static let maxNameBytes = 3 * CatalogLimits.itemNameBytes.upperBound

    private(set) var entries: [Entry] = []
    /// All names, from `FoldedName.withoutAccents`.
    private(set) var names: [UInt8] = []
    private(set) var positions: [ItemNumber: Int32] = [:]
    /// The number of names in `names`, including former ones.
    private var nameCount = 0
    /// The drive's creation time and change number when the index was started.
    private var origin: DriveMoment?
    /// A stack. The index is consistent only while it is empty.
    private var scans: [Scan] = []
    private(set) var photos = PhotoIndex()
    private(set) var texts = TextIndex()

    var sizeBytes: Int { self.requiredBytes + self.texts.sizeBytes }

    /// The size without the filters, which give way to names.
    private var requiredBytes: Int {
        1_024 + self.entries.count * Self.bytesPerItem + self.names.count + self.photos.sizeBytes
            + self.scans.count * MemoryLayout<Scan>.stride
    }

    /// Brings the index up to date, or as far as the limits allow.
    mutating func update(
        from drive: DriveView, withDatesTaken: Bool, withTexts: Bool,
        within limits: SearchCache.Limits
    ) throws(StoreError) -> SearchPage.Status {
        guard let root = try drive.item(.root), let sums = root.sums, let row = try drive.row()
        else { throw .corrupt("drive \(drive.name) has no root") }
        let count = Int(clamping: sums.files.adding(Int64(clamping: sums.folders)))
        guard count <= limits.indexBytes / Self.bytesPerItem else {
            self = SearchIndex()
            return .tooLarge
        }
        // Renaming and deleting leave the former names in `names`. Once they outnumber the current
        // ones, rebuilding the index frees their memory.
        if try !self.canFollow(root, row, in: drive) || self.nameCount > 2 * count + 1_000 {
            self = SearchIndex()
            let change = max(root.change, row.changeHorizon)
            self.origin = DriveMoment(time: root.created, change: change)
        }
        var budget = IndexingBudget(rows: limits.rowsPerQuery, in: drive.view)
        while true {
            if self.scans.isEmpty { self.store(root, in: Entry.detached, &budget) }
            if self.texts.count > 0,
                self.sizeBytes > limits.indexBytes || self.texts.count > 2 * self.entries.count
            {
                self.texts.removeAll(from: &self.entries)
            }
            guard self.sizeBytes <= limits.indexBytes else { return .tooLarge }
            guard var scan = self.scans.popLast() else { break }
            guard try self.read(&scan, from: drive, &budget) else {
                self.scans.append(scan)
                return .indexing
            }
            // The scan of an empty folder has no row after which it could stop.
            if !self.scans.isEmpty, budget.isSpent { return .indexing }
        }
        if withTexts {
            // Without a margin, each new name would displace all filters.
            let maxBytes = (limits.indexBytes - self.requiredBytes) / 8 * 7
            guard try self.texts.update(&self.entries, from: drive, maxBytes: maxBytes, &budget)
            else { return .indexing }
        }
        guard withDatesTaken else { return .ready }
        let isDone = try self.photos.update(self.entries, names: self.names, from: drive, &budget)
        return isDone ? .ready : .indexing
    }

    /// Returns whether the drive has the history that leads from the index to its current state.
    private func canFollow(_ root: Item, _ row: Drive, in drive: DriveView) throws(StoreError)
        -> Bool
    {
        guard let origin, let indexed = self.entries.first?.content, origin.time == root.created,
            origin.change >= row.changeHorizon, indexed <= root.change
        else { return false }
        // The index outlives a replica that is set aside. The majority has used the same positions
        // for other changes, and nothing would ever undo those that the index has seen.
        if indexed.firstOfEntry == root.change.firstOfEntry { return true }
        return try ChangeRecords(drive, row).contains(indexed.firstOfEntry)
    }

    /// Adds or updates an item's entry, and plans the scans that a changed folder needs.
    private mutating func store(_ item: Item, in parent: Int32, _ budget: inout IndexingBudget) {
        let position = self.positions[item.number] ?? Int32(self.entries.count)
        if position == self.entries.count {
            self.positions[item.number] = position
            self.entries.append(Entry(number: item.number))
        }
        var entry = self.entries[Int(position)]
        let folded = FoldedName.withoutAccents(item.name.description)
        // Folding anything but ASCII takes about a microsecond for each byte.
        let bytesPerRow = item.name.utf8.allSatisfy { $0 < 0x80 } ? 64 : 8
        budget.spend(computing: max(folded.count, item.name.utf8.count) / bytesPerRow)
        let name = folded.prefix(Self.maxNameBytes)
        if !self.names[entry.name].elementsEqual(name) {
            (entry.nameStart, entry.nameCount) = (UInt32(self.names.count), UInt16(name.count))
            self.names += name
            self.nameCount += 1
        }
        entry.parent = parent
        (entry.type, entry.declaredType) = (ItemType(of: item), ItemType(declaredFor: item))
        (entry.modified, entry.updated) = (item.modified.milliseconds, item.updated.milliseconds)
        if let manifest = item.file?.head.manifest.version {
            if !WorkKind.text.applies(to: item) {
                entry.text = TextIndex.noText
            } else if entry.text == TextIndex.noText || entry.content != manifest {
                entry.text = TextIndex.unread
            }
            entry.content = manifest
            self.photos.store(item, at: position, &entry)
        } else if entry.content < item.change {
            // Tombstones are read first, since a renamed item has one too.
            let since = VersionID(position: entry.content.position, history: .max)
            for rows in since.position == 0 ? [Scan.Rows.children] : [.changes, .tombstones] {
                self.scans.append(Scan(rows: rows, folder: position, since: since))
            }
            entry.content = item.change
        }
        self.entries[Int(position)] = entry
    }

    /// Continues a scan. Returns whether it is complete.
    private mutating func read(
        _ scan: inout Scan, from drive: DriveView, _ budget: inout IndexingBudget
    ) throws(StoreError) -> Bool {
        let cursor = drive.view.scan(CatalogFamilies.rows, self.keys(of: scan, in: drive.name))
        if let after = scan.after { cursor.seek(after + [0]) }
        budget.spend(reading: Self.lookupCost)
        while let row = try cursor.next() {
            switch scan.rows {
            case .children:
                let key = RowKey<Item>(kind: Tables.items.kind, bytes: row.key)
                self.store(try key.decode(row.value), in: scan.folder, &budget)
            case .tombstones:
                if let position = self.positions[ItemNumber(atEndOf: row.key)].map(Int.init),
                    self.entries[position].parent == scan.folder
                {
                    self.entries[position].parent = Entry.detached
                }
            case .changes:
                guard !self.isUnchangedFile(row.key, since: scan.since) else { continue }
                budget.spend(reading: 2 * Self.lookupCost)
                if let item = try drive.item(ItemNumber(atEndOf: row.key)) {
                    self.store(item, in: scan.folder, &budget)
                }
            }
            budget.spend(reading: 1)
            scan.after = row.key
            if budget.isSpent { return false }
        }
        return true
    }

    /// Returns whether a key of the change index is that of a file which is already indexed. Those
    /// are bounded by `CatalogLimits.changeDelay`. Charging for them could keep the index from ever
    /// catching up with a bulk upload.
    private func isUnchangedFile(_ key: [UInt8], since: VersionID) -> Bool {
        // The log position under which the change index lists the item.
        let listed = key.dropLast(16).suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
        guard listed <= since.position, let position = self.positions[ItemNumber(atEndOf: key)]
        else { return false }
        return self.entries[Int(position)].type != .folder
    }

    private func keys(of scan: Scan, in drive: BucketName) -> KeyRange {
        let (folder, last) = (self.entries[Int(scan.folder)].number, ItemNumber(rawValue: .max))
        switch scan.rows {
        case .children: return Tables.children(of: folder, in: drive).keys
        case .tombstones:
            let start = (drive, folder, (scan.since, last))
            return Tables.tombstones.prefix(drive, folder).from(start).keys
        case .changes:
            // A folder's position in the change index may lag behind its change number.
            let since = scan.since.before(entries: CatalogLimits.changeDelay)
            let start = (drive, folder, (since, last))
            return Tables.itemChanges.prefix(drive, folder).from(start).keys
        }
    }
}
