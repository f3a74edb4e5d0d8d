import OrderedStorage

/// A write-back cache of one drive's folders, for the duration of a log entry.
///
/// Every change to a file updates all of its ancestors. Their rows are written once per entry, so
/// storing many files in one folder costs little more than storing them in a bucket.
final class ChangedFolders {
    private struct Folder {
        /// The state that was last written to the row.
        var written: Item
        var now: Item
        var isChanged = false
    }

    /// The cached folders, by row key.
    private var folders: [[UInt8]: Folder] = [:]
    /// The keys of modified folders, in order of first modification, so that they are written in a
    /// deterministic order.
    private var changed: [RowKey<Item>] = []

    private var keys: [ItemNumber: RowKey<Item>] = [:]
    private let meter: MeteredReader

    init(countingAgainst meter: MeteredReader) { self.meter = meter }

    /// Returns a cached folder. It is charged to the row budget like a read of its row.
    func folder(at key: RowKey<Item>) throws(StoreError) -> Item? {
        guard let folder = self.folders[key.bytes] else { return nil }
        try self.meter.countRow()
        return folder.now
    }

    /// Returns a cached folder that isn't deleted. It is charged as two rows, like the lookup that
    /// it replaces.
    func presentFolder(_ number: ItemNumber) throws(StoreError) -> Item? {
        guard let key = self.keys[number], let folder = self.folders[key.bytes]?.now,
            folder.number == number, folder.isPresent
        else { return nil }
        self.meter.remainingRows -= 1
        try self.meter.countRow()
        return folder
    }

    /// Caches a folder that matches its row.
    func remember(_ folder: Item, at key: RowKey<Item>) {
        self.keys[folder.number] = key
        self.folders[key.bytes] = Folder(written: folder, now: folder)
    }

    /// Records a change, to be written later.
    func change(_ folder: Item, from before: Item, at key: RowKey<Item>) {
        var known = self.folders[key.bytes] ?? Folder(written: before, now: before)
        if !known.isChanged { self.changed.append(key) }
        self.meter.remainingRows -= 1
        known.now = folder
        known.isChanged = true
        self.folders[key.bytes] = known
    }

    /// Evicts a folder whose row is about to be written or deleted.
    ///
    /// - Returns: The state that is still in the row, or `nil` if the folder isn't cached.
    func forget(at key: RowKey<Item>) -> Item? {
        self.folders.removeValue(forKey: key.bytes)?.written
    }

    /// Returns the modified folders and marks them clean. The caller writes their rows.
    func takeChanged() -> [(written: Item, now: Item)] {
        defer { self.changed = [] }
        return self.changed.compactMap { key in
            guard let folder = self.folders[key.bytes], folder.isChanged else { return nil }
            self.folders[key.bytes] = Folder(written: folder.now, now: folder.now)
            return (folder.written, folder.now)
        }
    }
}
