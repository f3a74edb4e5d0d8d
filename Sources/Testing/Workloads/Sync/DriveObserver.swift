import Catalog
import MetaNode
import OrderedStorage
import Primitives
import SimulatedRuntime
import Simulation

/// Reads the drives after every commit that changes an item, since comparing the final states can't
/// show what was there for a moment. It checks that each name was typed, and no file was ignored.
final class DriveObserver: DiskObserver {
    /// A file or folder on the server.
    struct Entry {
        let number: ItemNumber
        /// The numbers of the folders above it, and its own.
        let chain: [ItemNumber]
        let path: String
        let edit: Int?
    }

    /// What the drive of the devices' owner has.
    private(set) var entries: [Entry] = []
    /// Called when `entries` has changed.
    var afterCommit: () -> Void = {}

    private let model: EditModel
    private var applied: [GroupID: LogIndex] = [:]

    init(_ model: EditModel) { self.model = model }

    /// Returns the entries that a status means by `paths`, with their contents.
    ///
    /// A status names an item by its place on the disk, which the server doesn't have while a move
    /// is unsent. Such a path stands for all items with its last name.
    func entries(shownAs paths: [String]) -> [Entry] {
        var shown: Set<ItemNumber> = []
        for path in paths {
            let named = self.entries.filter {
                SyncItem.name(of: $0.path) == SyncItem.name(of: path)
            }
            let exact = named.filter {
                [path, "\(SyncWorkload.sharedFolder)/\(path)"].contains($0.path)
            }
            shown.formUnion((exact.isEmpty ? named : exact).map(\.number))
        }
        return self.entries.filter { !shown.isDisjoint(with: $0.chain) }
    }

    func synced(_ path: String, on disk: SimulatedDisk) {}

    func wrote(
        _ batch: WriteBatch, to store: SimulatedStore, in directory: String, on disk: SimulatedDisk
    ) {
        guard let name = directory.splitBytes(separator: "/").last,
            let group = GroupState.parse(name: String(name))?.group
        else { return }
        let changed = SyncWorkload.buckets.filter { Self.changesItems(batch, of: $0) }
        guard !changed.isEmpty else { return }
        do {
            try store.inspect { snapshot in
                let view = CatalogView(snapshot)
                // A replica that lags would take the drive back in time.
                guard let index = try view.applied()?.index, index > self.applied[group] ?? .zero
                else { return }
                self.applied[group] = index
                for owner in changed { try self.read(driveOf: owner, in: view) }
            }
        } catch { self.model.fail(.run, "a drive can't be read: \(error)") }
    }

    private static func changesItems(_ batch: WriteBatch, of owner: String) -> Bool {
        guard let drive = BucketName(owner) else { return false }
        let rows = FileRows.items(in: drive)
        return batch.changes.contains { change in
            switch change {
            case .put(let family, let key, _), .delete(let family, let key):
                family == rows.family && key.starts(with: rows.keys.start)
            case .deleteRange: false
            }
        }
    }

    private func read(driveOf owner: String, in view: CatalogView) throws {
        guard let drive = BucketName(owner), let user = UserName(owner) else { return }
        let query = TreeQuery(below: ItemPath(from: .root), in: drive, for: user)
        // Only one group has the drive.
        guard let page = try query.answer(from: view).found else { return }
        var entries: [Entry] = []
        var folders: [ItemNumber: Entry] = [:]
        for item in page.items.items {
            let parent = folders[item.folder]
            let entry = Entry(
                number: item.number, chain: (parent?.chain ?? []) + [item.number],
                path: (parent.map { $0.path + "/" } ?? "") + "\(item.name)",
                edit: self.model.edit(withHash: item.file?.details.contentHash))
            if item.isFolder { folders[item.number] = entry }
            entries.append(entry)
            if !self.model.isTyped("\(item.name)") {
                self.model.fail(.untypedName, "\(owner)'s drive has '\(item.name)'")
            }
            if let edit = entry.edit, self.model.ignoredEdits.contains(edit) {
                self.model.fail(.ignoredFile, "\(owner)'s drive has \(self.model.describe(edit))")
            }
        }
        guard owner == SyncWorkload.buckets[0] else { return }
        self.entries = entries
        self.afterCommit()
    }
}
