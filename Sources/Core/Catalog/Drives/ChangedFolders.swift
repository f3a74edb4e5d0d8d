internal import OrderedStorage
internal import Primitives

/// Folders of one drive as the commands of an entry have left them.
///
/// Every change of a file changes all folders above it. Their rows are written once for the whole entry, so
/// that many files that go into one folder together cost little more than in a bucket.
final class ChangedFolders {
    private struct Folder {
        /// As its row has it.
        var written: Item
        var now: Item
        var isChanged = false
    }

    /// By the keys of their rows.
    private var folders: [[UInt8]: Folder] = [:]
    /// The keys of folders that have changed, in the order of their first change: all replicas must write the
    /// same.
    private var changed: [[UInt8]] = []

    private var keys: [ItemNumber: [UInt8]] = [:]
    private let meter: MeteredReader

    init(countingAgainst meter: MeteredReader) { self.meter = meter }

    /// A cached folder, which costs as much of the budget as its row.
    func folder(at key: [UInt8]) throws(StoreError) -> Item? {
        guard let folder = self.folders[key] else { return nil }
        try self.meter.countRow()
        return folder.now
    }

    /// A cached folder that isn't deleted. It costs two rows, like the lookup that it replaces.
    func presentFolder(_ number: ItemNumber) throws(StoreError) -> Item? {
        guard let key = self.keys[number], let folder = self.folders[key]?.now,
            folder.number == number, folder.isPresent
        else { return nil }
        self.meter.remainingRows -= 1
        try self.meter.countRow()
        return folder
    }

    /// Notes a folder as its row has it.
    func remember(_ folder: Item, at key: [UInt8]) {
        self.keys[folder.number] = key
        self.folders[key] = Folder(written: folder, now: folder)
    }

    /// Notes a change whose row is written later.
    func change(_ folder: Item, from before: Item, at key: [UInt8]) {
        var known = self.folders[key] ?? Folder(written: before, now: before)
        if !known.isChanged { self.changed.append(key) }
        self.meter.remainingRows -= 1
        known.now = folder
        known.isChanged = true
        self.folders[key] = known
    }

    /// Forgets a folder, whose row is about to be written or deleted. Returns it as its row still has it; nil
    /// where it isn't known.
    func forget(at key: [UInt8]) -> Item? { self.folders.removeValue(forKey: key)?.written }

    /// The folders whose rows are to be written now.
    func takeChanged() -> [(written: Item, now: Item)] {
        defer { self.changed = [] }
        return self.changed.compactMap { key in
            guard let folder = self.folders[key], folder.isChanged else { return nil }
            self.folders[key] = Folder(written: folder.now, now: folder.now)
            return (folder.written, folder.now)
        }
    }
}
