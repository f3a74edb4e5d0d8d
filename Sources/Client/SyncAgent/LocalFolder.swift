import IORuntime
import Primitives
import SyncPlan

/// The paths of the agent's own files, relative to the synced folder.
enum StatePath {
    static let store = "\(SyncRules.stateFolder)/state"
    /// An empty file whose times are set to read the file system's clock.
    static let clock = Array("\(SyncRules.stateFolder)/clock".utf8)
    /// An empty file that is never changed, so that only a copy of it has other times.
    static let identity = Array("\(SyncRules.stateFolder)/identity".utf8)
    static let temporary = "\(SyncRules.stateFolder)/tmp"
    static let trash = "\(SyncRules.stateFolder)/trash"
    static let cloneTag = "\(SyncRules.stateFolder)/clone-tag"
    static let formerRules = Array("\(SyncRules.stateFolder)/former-rules".utf8)

    /// Returns the path of a temporary file in the same folder as `path`.
    static func temporary(_ name: String, beside path: [UInt8]) -> [UInt8] {
        let end = path.lastIndex(of: UInt8(ascii: "/")).map { $0 + 1 } ?? 0
        return Array(path[..<end]) + (SyncRules.temporaryPrefix + name).utf8
    }

    /// Where a file is downloaded to. A large download resumes from it.
    static func download(_ id: EntryID) -> [UInt8] {
        Array("\(Self.temporary)/new_\(id.rawValue)".utf8)
    }
}

/// Changes the user's folder without ever discarding a change that has not been scanned.
///
/// Each operation checks that the disk is as the local tree says, and reports its outcome.
/// `flush` must be called before the trees are committed.
final class LocalFolder {
    let tree: any FolderTree
    let trees: SyncTrees
    /// Passes an observation to the core, after which `trees` show it.
    var report: (Observation) -> Void = { _ in brokenInvariant("the engine connects its core") }
    let features: DiskFeatures
    let setup: SyncContext
    /// A number that a remount keeps, and that differs in a copy of the folder.
    let identity: UInt64
    let log: @Sendable (SyncEvent) -> Void
    /// The user, the device and the server's time, which label conflict copies.
    var author: (user: String, device: String, time: Timestamp)
    /// The places that have changed in a way that the local tree doesn't show yet.
    var unscanned: [Place] = []
    /// The displaced files that have edits and couldn't be put back, by their path.
    var stranded: [String: ItemError] = [:]
    var former: FormerRulesFile
    let trash: LocalTrash
    let trashLimit: TrashLimit
    private var unflushed: [[UInt8]] = []

    init(_ tree: any FolderTree, _ trees: SyncTrees, _ setup: SyncContext) throws(FileError) {
        try Self.repairLayout(tree, setup)
        self.features = try DiskFeatures(tree, setup.environment.files)
        let stamp = try tree.status(StatePath.identity).map(LocalStamp.init)
        self.identity = UInt64(
            bitPattern: stamp.map { $0.created != 0 ? $0.created : $0.changed } ?? 0)
        do { try tree.makePrivate(Array(SyncRules.stateFolder.utf8)) } catch {
            // Some file systems have no permissions.
            setup.options.log(.notice("other users may be able to read the local trash: \(error)"))
        }
        self.former = try FormerRulesFile(tree)
        self.trash = try LocalTrash(tree, setup.environment)
        self.trashLimit = TrashLimit(self.trash, maxBytes: setup.options.maxTrashBytes)
        (self.tree, self.setup) = (tree, setup)
        self.trees = trees
        self.log = setup.options.log
        self.author = (
            trees.position.user, try setup.deviceName(in: tree), setup.environment.wallClock
        )
    }

    /// Creates the agent's files, and renames anything of the wrong kind that has their names.
    static func repairLayout(_ tree: any FolderTree, _ setup: SyncContext) throws(FileError) {
        let folders = [StatePath.temporary, StatePath.trash].map { Array($0.utf8) }
        let files = [StatePath.clock, StatePath.identity]
        for path in folders + files + [StatePath.formerRules, Array(StatePath.cloneTag.utf8)] {
            let kind: FileKind = folders.contains(path) ? .directory : .file
            guard try tree.status(path)?.kind ?? kind != kind else { continue }
            try tree.rename(path, to: path + ".damaged-\(setup.environment.randomNumber())".utf8)
        }
        do { try tree.createFolder(Array(StatePath.temporary.utf8)) } catch .exists {}
        for path in files { try tree.open(path, .openOrCreate).close() }
        // The store syncs its contents, but not its own name.
        try tree.sync([Array(StatePath.store.utf8), StatePath.identity])
    }

    /// Whether the files that all transfers need seem to exist.
    var hasLayout: Bool {
        do {
            return try self.tree.status(StatePath.clock) != nil
                && self.tree.status(Array(StatePath.temporary.utf8)) != nil
        } catch { return true }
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

    func createFolder(_ entry: SyncEntry, among shares: ShareGroup?) throws(ItemError) {
        guard let node = entry.remote else { return }
        let path = try self.path(to: node.place)
        let status = try onItem {
            try self.tree.createFolder(Array(path.utf8))
            if node.attributes.isOwnerOnly {
                try self.setFlags(node.attributes, at: Array(path.utf8), mayOpen: false)
            }
            return try self.tree.status(Array(path.utf8))
        }
        guard let status, status.kind == .directory else { throw .changed }
        if shares?.remembers(status) == true {
            // It would pass for a share that was created and deleted within this tick of the file
            // system's clock. A retry gets a later birth time.
            _ = try onItem { try self.tree.removeFolder(Array(path.utf8)) }
            throw .changed
        }
        self.didChange(Array(path.utf8))
        self.report(.wrote(entry.id, node, LocalStamp(status)))
    }

    func move(_ entry: SyncEntry, to place: Place, isAside: Bool) throws(ItemError) {
        let (from, to) = (try self.path(of: entry), try self.path(to: place))
        try self.willMove(entry, from: from, to: to, at: place)
        let isConflict = isAside && ConflictName.original(of: place.name) != nil
        if isConflict, place.parent != entry.local?.place.parent {
            self.keepPrivate(Array(from.utf8), isFolder: entry.isFolder)
        }
        do {
            try self.willChange(from, of: entry, to: nil)
            try self.willChange(to, of: entry, to: Array(from.utf8))
            try self.tree.rename(Array(from.utf8), to: Array(to.utf8))
        } catch {
            guard error.isCrossDevice, !isAside else { throw ItemError(error) }
            return self.report(.failedToMove(entry.id))
        }
        for path in [from, to] { self.didChange(Array(path.utf8)) }
        self.report(.moved(entry.id, to: place, isAside: isAside))
        self.unscanned.append(place)
        self.log(isConflict ? .conflict(from, copy: to) : .moved(from, to: to, isLocal: true))
    }

    /// Denies others access to an item that leaves a folder whose mode may have done so, although
    /// no user has put it there: a conflict copy from `.git`. That fails for links, other users'
    /// files, and on disks without permissions.
    func keepPrivate(_ path: [UInt8], isFolder: Bool) {
        do { try isFolder ? self.tree.makePrivate(path) : self.tree.setOwnerOnly(path, true) } catch
        {}
    }

    func delete(_ entry: SyncEntry) throws(ItemError) {
        let path = try self.path(of: entry)
        let bytes = Array(path.utf8)
        self.didChange(bytes)
        if entry.isFolder {
            guard try onItem({ try self.removeFolder(at: path) }) else {
                self.unscanned += entry.local.map { [$0.place] } ?? []
                return self.report(.keptFolder(entry.id))
            }
        } else {
            try self.removeFile(entry, at: bytes)
        }
        self.report(.untracked(entry.id))
        self.log(.deleted(path, isLocal: true))
    }

    /// Removes a folder that is empty, or has only what file managers leave behind.
    private func removeFolder(at path: String) throws(FileError) -> Bool {
        if try self.tree.removeFolder(Array(path.utf8)) { return true }
        let items = try self.tree.list(Array(path.utf8))
        guard self.isOnlyMetadata(items, in: path) else { return false }
        for item in items { try self.trash.take("\(path)/\(item.text)") }
        return try self.tree.removeFolder(Array(path.utf8))
    }

    /// Throws if a download couldn't be installed now. It would be repeated at every retry.
    func checkInstallable(_ entry: SyncEntry) throws(ItemError) {
        if entry.local != nil {
            if self.tree.isOpenForWriting(Array(try self.path(of: entry).utf8)) { throw .inUse }
        } else if let place = entry.remote?.place {
            let path = Array(try self.path(to: place).utf8)
            if try onItem({ try self.tree.status(path) }) != nil {
                throw .blocked
            }
        }
    }

    func setAttributes(of entry: SyncEntry, to new: NodeAttributes) throws(ItemError) {
        guard let old = entry.local else { return }
        let path = Array(try self.path(of: entry).utf8)
        let isTouched = new.modified != old.attributes.modified
        if isTouched, self.tree.isOpenForWriting(path) { throw .inUse }
        let status = try onItem {
            try self.setFlags(new, at: path, mayOpen: entry.synced?.attributes.isOwnerOnly == true)
            if isTouched { try self.tree.setModified(path, nanoseconds: new.modified) }
            return try self.tree.status(path)
        }
        self.didChange(path)
        self.unscanned.append(old.place)
        let modified = isTouched ? status?.modifiedNanoseconds : nil
        self.report(.setAttributes(entry.id, new, modified: modified))
    }

    /// Changes an item's mode where it contradicts `new`. A private one stays so unless `mayOpen`.
    func setFlags(_ new: NodeAttributes, at path: [UInt8], mayOpen: Bool) throws(FileError) {
        guard self.features.hasPermissions, let old = try self.tree.status(path),
            old.kind == .file || old.kind == .directory
        else { return }
        if old.isOwnerOnly != new.isOwnerOnly, new.isOwnerOnly || mayOpen {
            try self.tree.setOwnerOnly(path, new.isOwnerOnly)
        }
        if old.isExecutable != new.isExecutable {
            try self.tree.setExecutable(path, new.isExecutable)
        }
    }

    // MARK: Checked paths

    /// Returns an entry's path, provided that it has not changed since it was scanned.
    func path(of entry: SyncEntry) throws(ItemError) -> String {
        guard let path = self.trees.path(of: entry.id, on: .local),
            try entry.isUnchanged(
                onItem { try self.tree.status(Array(path.utf8)) })
        else { throw .changed }
        return path
    }

    /// Returns the path of `place`, provided that its folder has not moved since it was scanned.
    func path(to place: Place) throws(ItemError) -> String {
        guard self.features.allows(place.name) else { throw .unsupportedName }
        guard let parent = self.trees.path(of: place.parent, on: .local),
            try onItem({ try self.hasFolder(place.parent, at: parent) })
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
