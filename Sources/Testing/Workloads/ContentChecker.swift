import Catalog
import MetaNode
import OrderedStorage
import Primitives
import SimulatedRuntime

/// Compares drives with a `ContentModel` whenever a replica applies entries that are new to all.
///
/// Reading a whole drive each time would be slow, so it keeps a summary of each, and reads only the
/// rows that a batch names. That misses nothing if it was created before the drives: every earlier
/// entry was in a batch that it has seen. A drive that has moved to another group is read again.
final class ContentChecker: DiskObserver {
    /// An item's row or a version's.
    private struct Row {
        let item: ItemNumber
        let version: VersionID?
        let content: HashedContent?
    }

    private final class Drive {
        let name: BucketName
        let items: RowSpan<Item>
        let versions: RowSpan<(ItemNumber, FileVersion)>
        /// The group from which the rows were read, while it owns the drive.
        var group: GroupID?
        var rows: [[UInt8]: Row] = [:]
        /// The folder of each item that isn't purged.
        var parents: [ItemNumber: ItemNumber] = [:]
        /// The content of files, versions and the trash after the previous command.
        var kept: Set<HashedContent> = []

        init(_ name: BucketName) {
            self.name = name
            self.items = FileRows.items(in: name)
            self.versions = FileRows.fileVersions(in: name)
        }

        func has(_ key: [UInt8], in family: Family) -> Bool {
            family == self.items.family
                && (key.starts(with: self.items.keys.start)
                    || key.starts(with: self.versions.keys.start))
        }

        /// Purging a folder marks only its own row at first.
        func isRestorable(_ item: ItemNumber) -> Bool {
            sequence(first: item) { self.parents[$0] }.prefix(2 * CatalogLimits.itemDepth)
                .contains(.root)
        }
    }

    let model = ContentModel()
    private(set) var violations: [String] = []
    /// The number of states that were checked.
    private(set) var checkCount = 0
    private let simulator: Simulator
    private let drives: [Drive]
    private let users: [UserName]
    private var applied: [GroupID: LogIndex] = [:]

    /// - Parameter users: Those who try to read everything, without their teams.
    init(drives: [String], users: [String], in simulator: Simulator) {
        self.simulator = simulator
        self.drives = drives.compactMap { BucketName($0) }.map { Drive($0) }
        self.users = users.compactMap { UserName($0) }
        simulator.observers.append(self)
    }

    func synced(_ path: String, on disk: SimulatedDisk) {}

    func wrote(
        _ batch: WriteBatch, to store: SimulatedStore, in directory: String, on disk: SimulatedDisk
    ) {
        guard let name = directory.splitBytes(separator: "/").last,
            let group = GroupState.parse(name: String(name))?.group
        else { return }
        do {
            try store.inspect { snapshot in
                let view = CatalogView(snapshot)
                guard let index = try view.applied()?.index, index > self.applied[group] ?? .zero
                else { return }
                self.applied[group] = index
                for drive in self.drives where try self.read(drive, batch, snapshot, of: group) {
                    try self.check(drive, view)
                }
            }
        } catch { self.fail("a drive can't be read: \(error)") }
    }

    /// Brings a drive's summary up to date. Returns whether the batch has changed the drive.
    private func read(
        _ drive: Drive, _ batch: WriteBatch, _ snapshot: any OrderedSnapshot, of group: GroupID
    ) throws -> Bool {
        var keys: [[UInt8]] = []
        for change in batch.changes {
            switch change {
            case .put(let family, let key, _), .delete(let family, let key):
                if drive.has(key, in: family) { keys.append(key) }
            case .deleteRange: break
            }
        }
        if keys.isEmpty { return false }
        guard case .owned = try CatalogView(snapshot).ownership(of: drive.name.slot) else {
            if drive.group == group { drive.group = nil }
            return false
        }
        if drive.group != group {
            (drive.group, drive.rows, drive.parents, keys) = (group, [:], [:], [])
            for range in [drive.items.keys, drive.versions.keys] {
                let cursor = snapshot.scan(drive.items.family, range)
                while let pair = try cursor.next() { keys.append(pair.key) }
            }
        }
        // A moved item has two keys, in any order.
        for key in keys {
            guard let row = drive.rows.removeValue(forKey: key), row.version == nil else {
                continue
            }
            drive.parents[row.item] = nil
        }
        for key in keys {
            guard let value = try snapshot.get(drive.items.family, key) else { continue }
            let pair = KeyValue(key: key, value: value)
            guard key.starts(with: drive.items.keys.start) else {
                let (item, old) = try drive.versions.decode(pair)
                drive.rows[key] = Row(
                    item: item, version: old.file.head.version, content: Self.content(old.file))
                continue
            }
            let item = try drive.items.decode(pair)
            if case .purged = item.state { continue }
            drive.parents[item.number] = item.folder
            drive.rows[key] = Row(item: item.number, version: nil, content: Self.content(item.file))
        }
        return true
    }

    private func check(_ drive: Drive, _ view: CatalogView) throws {
        self.checkCount += 1
        var kept: Set<HashedContent> = []
        var found: [String] = []
        for row in drive.rows.values {
            guard let content = row.content, drive.isRestorable(row.item) else { continue }
            kept.insert(content)
            for user in self.users where !self.model.mayRead(content, by: user.text) {
                let query = ItemQuery(
                    ItemPath(from: row.item), version: row.version, in: drive.name, for: user)
                guard try query.answer(from: view).found?.role ?? .uploader >= .viewer else {
                    continue
                }
                found.append(
                    "\(user) can read \(content) in \(drive.name):\(row.item), but nobody put it "
                        + "where they could")
            }
        }
        for content in drive.kept.subtracting(kept) {
            guard let folder = self.model.folder(of: content, in: drive.name.text),
                !self.model.mayLose(content, keeping: kept)
            else { continue }
            found.append(
                "P9: \(drive.name) can't restore \(content) of \(folder), which no recent sign-in "
                    + "purged")
        }
        drive.kept = kept
        for violation in found.sorted() { self.fail(violation) }
    }

    private static func content(_ file: StoredFile?) -> HashedContent? {
        guard let file, let hash = file.details.contentHash else { return nil }
        return HashedContent(hash: Hex.encode(hash), sizeBytes: Int(file.head.size))
    }

    private func fail(_ violation: String) {
        guard !self.violations.contains(violation) else { return }
        self.simulator.note("violation", violation)
        self.violations.append(violation)
    }
}
