import IORuntime
import Primitives
import SyncPlan

/// The paths of the agent's own files, relative to the synced folder.
enum StatePath {
    static let store = "\(SyncRules.stateFolder)/state"
    /// An empty file whose times are set to read the file system's clock.
    static let clock = Array("\(SyncRules.stateFolder)/clock".utf8)
    static let temporary = "\(SyncRules.stateFolder)/tmp"
    static let trash = "\(SyncRules.stateFolder)/trash"
    static let formerRules = Array("\(SyncRules.stateFolder)/former-rules".utf8)

    /// Where a file is downloaded to. A large download resumes from it.
    static func download(_ id: EntryID) -> [UInt8] {
        Array("\(Self.temporary)/new_\(id.rawValue)".utf8)
    }
}

/// Changes the user's folder without ever discarding a change that has not been scanned.
///
/// Each operation checks that the disk is as the local tree says, and records its outcome in the
/// trees. `flush` must be called before they are committed.
final class LocalFolder {
    let tree: any FolderTree
    let trees: SyncTrees
    /// Whether the file system stores the executable bit.
    let hasExecutableBit: Bool
    let log: @Sendable (SyncEvent) -> Void
    /// The user and the server's time, which label conflict copies.
    var author: (user: String, time: Timestamp)
    /// The places that have changed in a way that the local tree doesn't show yet.
    var unscanned: [Place] = []
    /// The files in the temporary folder that have edits and couldn't be put back, by their name.
    var stranded: [String: ItemError] = [:]
    var former: FormerRulesFile
    let trash: LocalTrash
    let trashLimit: TrashLimit
    private var unflushed: [[UInt8]] = []

    init(_ tree: any FolderTree, _ trees: SyncTrees, _ setup: Setup) throws(FileError) {
        do { try tree.createFolder(Array(StatePath.temporary.utf8)) } catch .exists {}
        try tree.open(StatePath.clock, .openOrCreate).close()
        // The store syncs its contents, but not its own name.
        try tree.sync([Array(StatePath.store.utf8)])
        do { try tree.makePrivate(Array(SyncRules.stateFolder.utf8)) } catch {
            // Some file systems have no permissions.
            setup.options.log(.notice("other users may be able to read the local trash: \(error)"))
        }
        self.former = try FormerRulesFile(tree)
        self.trash = try LocalTrash(tree, setup.environment)
        self.trashLimit = TrashLimit(self.trash, maxBytes: setup.options.maxTrashBytes)
        self.tree = tree
        self.trees = trees
        self.hasExecutableBit = [true, false].allSatisfy { bit in
            do throws(FileError) {
                try tree.setExecutable(StatePath.clock, bit)
                return try tree.status(StatePath.clock)?.isExecutable == bit
            } catch { return false }
        }
        self.log = setup.options.log
        self.author = (trees.position.drive, setup.environment.wallClock)
    }

    /// Keeps the current rules as former ones if the agent is about to change the ignore file.
    func willChange(_ path: String) throws(FileError) {
        if FoldedName.of(path).elementsEqual(SyncRules.ignoreFile.utf8) {
            self.former.rules.add(.init(self.trees.rules))
            self.unscanned.append(Place(.root, path))
        }
        try self.former.save()
    }

    /// Another user can plant a file at a formerly ignored path, and wait for it to be overwritten.
    func checkNotFormerlyIgnored(_ entry: SyncEntry, at path: String) throws(ItemError) {
        if self.former.rules.ignores(path, isFolder: entry.isFolder) { throw .noLongerIgnored }
    }

    func didChange(_ path: [UInt8]) { self.unflushed.append(path) }

    /// Makes all changes durable, so that a power failure can't make them look like the user's.
    func flush() throws(FileError) {
        try self.former.save()
        self.unflushed += try self.trash.moveArrivals()
        guard !self.unflushed.isEmpty else { return }
        try self.tree.sync(self.unflushed)
        self.unflushed = []
    }

    // MARK: Operations

    func createFolder(_ entry: SyncEntry) throws(ItemError) {
        guard let place = entry.remote?.place else { return }
        let path = try self.path(to: place)
        let status = try onItem { () throws(FileError) in
            try self.tree.createFolder(Array(path.utf8))
            return try self.tree.status(Array(path.utf8))
        }
        guard let status, status.kind == .directory else { throw .changed }
        self.didChange(Array(path.utf8))
        self.trees.didWriteLocal(entry.id, TreeNode(place), stamp: LocalStamp(status))
    }

    func move(_ entry: SyncEntry, to place: Place, isAside: Bool) throws(ItemError) {
        let (from, to) = (try self.path(of: entry), try self.path(to: place))
        // Under another name, an edit that is held would be uploaded.
        try self.checkNotFormerlyIgnored(entry, at: from)
        if entry.isFolder { self.former.rules.move(from, to: to, under: self.trees.rules) }
        try onItem { () throws(FileError) in
            for path in [from, to] { try self.willChange(path) }
            try self.tree.rename(Array(from.utf8), to: Array(to.utf8))
        }
        for path in [from, to] { self.didChange(Array(path.utf8)) }
        self.trees.didMoveLocal(entry.id, to: place, isAside: isAside)
        self.unscanned.append(place)
        self.log(isAside ? .conflict(from, copy: to) : .moved(from, to: to, isLocal: true))
    }

    func delete(_ entry: SyncEntry) throws(ItemError) {
        let path = try self.path(of: entry)
        let bytes = Array(path.utf8)
        self.didChange(bytes)
        if entry.isFolder {
            guard try onItem({ () throws(FileError) in try self.tree.removeFolder(bytes) }) else {
                self.unscanned += entry.local.map { [$0.place] } ?? []
                return self.trees.didKeepFolder(entry.id)
            }
        } else {
            try self.removeFile(entry, at: bytes)
        }
        self.trees.untrack(entry.id)
        self.log(.deleted(path, isLocal: true))
    }

    func setExecutable(_ entry: SyncEntry) throws(ItemError) {
        guard let bit = entry.remote?.isExecutable, let place = entry.local?.place else { return }
        let path = Array(try self.path(of: entry).utf8)
        if self.hasExecutableBit {
            try onItem { () throws(FileError) in try self.tree.setExecutable(path, bit) }
            self.didChange(path)
            self.unscanned.append(place)
        }
        self.trees.didSetExecutable(entry.id, bit)
    }

    // MARK: Checked paths

    /// Returns an entry's path, provided that it has not changed since it was scanned.
    func path(of entry: SyncEntry) throws(ItemError) -> String {
        guard let path = self.trees.path(of: entry.id, on: .local),
            try entry.isUnchanged(
                onItem { () throws(FileError) in
                    try self.tree.status(Array(path.utf8))
                })
        else { throw .changed }
        return path
    }

    /// Returns the path of `place`, provided that its folder has not moved since it was scanned.
    func path(to place: Place) throws(ItemError) -> String {
        guard let parent = self.trees.path(of: place.parent, on: .local),
            try onItem({ () throws(FileError) in try self.hasFolder(place.parent, at: parent) })
        else {
            self.unscanned += self.trees[place.parent]?.local.map { [$0.place] } ?? []
            throw .changed
        }
        return parent.isEmpty ? place.name : "\(parent)/\(place.name)"
    }

    /// Returns whether the folder `id` is the one at `path`.
    func hasFolder(_ id: EntryID, at path: String) throws(FileError) -> Bool {
        if id == .root { return true }
        return try self.trees[id]?.isUnchanged(self.tree.status(Array(path.utf8))) == true
    }
}
