import OrderedStorage

/// A write-back cache of one drive's folders, for the duration of a log entry.
///
/// Every change to a file updates all of its ancestors. Their rows are written once per entry, so
/// storing many files in one folder costs little more than storing them in a bucket.
final class ChangedFolders {
    private final class Folder {
        /// The state that was last written to the row.
        var written: Item
        var now: Item
        var isChanged = false
        /// Whether it has left `byLocation`. The other collections then ignore it.
        var isEvicted = false

        init(_ written: Item) { (self.written, self.now) = (written, written) }
    }

    private var byLocation: [ItemLocation: Folder] = [:]
    private var byNumber: [ItemNumber: Folder] = [:]
    /// The modified folders, in order of first modification, so that they are written in a
    /// deterministic order.
    private var changed: [Folder] = []
    private let meter: MeteredReader

    init(countingAgainst meter: MeteredReader) { self.meter = meter }

    /// Returns a cached folder. It is charged to the row budget like a read of its row.
    func folder(at location: ItemLocation) throws(StoreError) -> Item? {
        guard let folder = self.byLocation[location] else { return nil }
        try self.meter.countRow()
        return folder.now
    }

    /// Returns a cached folder that isn't deleted. It is charged as two rows, like the lookup that
    /// it replaces.
    func presentFolder(_ number: ItemNumber) throws(StoreError) -> Item? {
        guard let folder = self.byNumber[number], !folder.isEvicted, folder.now.number == number,
            folder.now.isPresent
        else { return nil }
        self.meter.remainingRows -= 1
        try self.meter.countRow()
        return folder.now
    }

    /// Caches a folder that matches its row.
    func remember(_ item: Item, at location: ItemLocation) {
        self.byNumber[item.number] = self.insert(item, at: location)
    }

    /// Records a change that leaves a folder in its location, to be written later.
    func change(_ item: Item, from before: Item) {
        let location = item.location
        let folder = self.byLocation[location] ?? self.insert(before, at: location)
        if !folder.isChanged { self.changed.append(folder) }
        self.meter.remainingRows -= 1
        (folder.now, folder.isChanged) = (item, true)
    }

    /// Evicts a folder whose row is about to be written or deleted.
    ///
    /// - Returns: The state that is still in the row, or `nil` if the folder isn't cached.
    func forget(at location: ItemLocation) -> Item? {
        let folder = self.byLocation.removeValue(forKey: location)
        folder?.isEvicted = true
        return folder?.written
    }

    /// Passes the modified folders to `write`, which writes their rows, and marks them clean.
    func takeChanged(_ write: (_ now: Item, _ written: Item) -> Void) {
        for folder in exchange(&self.changed, with: []) where !folder.isEvicted {
            folder.isChanged = false
            let now = folder.now
            let written = exchange(&folder.written, with: now)
            write(now, written)
        }
    }

    private func insert(_ item: Item, at location: ItemLocation) -> Folder {
        let folder = Folder(item)
        self.byLocation.updateValue(folder, forKey: location)?.isEvicted = true
        return folder
    }
}
