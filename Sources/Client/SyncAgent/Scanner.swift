import FileClient
import IORuntime
import Primitives
import SyncPlan

/// Reports how the folder differs from the local tree. Events only say where to look.
///
/// The user keeps working during a scan, and whatever is reported as deleted may be deleted on
/// every device. So:
///
/// - An item that isn't in its place is only *detached* at first. It counts as deleted if the scan
///   ends without having found it elsewhere.
/// - A folder that can't be read is reported as unreadable, never as empty.
/// - A folder that isn't where the tree has it is *stalled*, and visited again once a move is
///   found.
///
/// For example, the user writes `a/x.txt` and renames `a` to `b`. If `a` is visited first, it
/// stalls, and its name is looked up in the parent. Once the folder is recognized as `b`, the next
/// pass finds `b/x.txt`.
final class Scanner {
    /// Deeper folders are skipped. It exceeds what a drive allows, so the server reports the rest.
    static let maxDepth = 100
    /// What is still unresolved after this many passes is left to the next scan.
    private static let maxPasses = 64
    /// The number of items in skipped folders among which moved ones are looked for.
    private static let maxSearchedItems = 100_000

    /// How much of a folder to look at.
    enum Scope {
        case names(Set<[UInt8]>)
        case listing
        case subtree

        mutating func include(_ other: Scope) {
            switch (consume self, other) {
            case (.names(var names), .names(let more)):
                names.formUnion(more)
                self = .names(names)
            case (.subtree, _), (_, .subtree): self = .subtree
            case (.listing, _), (_, .listing): self = .listing
            }
        }
    }

    let folder: LocalFolder
    let trees: SyncTrees
    let watcher: (any FolderWatcher)?
    /// Whether every folder has a watch.
    private(set) var isWatching: Bool
    /// The names that can't be synced, by folder. The empty name is the folder itself.
    var skipped: [EntryID: [[UInt8]: SkippedItem]] = [:]
    /// The names that the rules ignore, by folder.
    var ignored: [EntryID: Set<[UInt8]>] = [:]
    var rules = Rules()
    /// The shares at the top of the folder, if it has any.
    var shares: ShareGroup?
    /// The identities of the folders that have had a share's marker, which `rm -rf` may take first.
    var markedFolders: Set<String> = []
    private var watches: [Int32: EntryID] = [:]
    private var dirty: [EntryID: Scope] = [.root: .subtree]

    // The state of the current scan.
    var work: [(folder: EntryID, scope: Scope)] = []
    /// Folders that weren't where the tree has them. They are tried again after a folder has moved.
    var stalled: [EntryID: Scope] = [:]
    /// The missing folders by their former parent and name.
    var missingFolders: [EntryID: [String: EntryID]] = [:]
    var hasMovedFolder = false
    /// The inodes that synced entries had before this scan found a save.
    var replacedInodes: Set<UInt64> = []
    /// The names that events report as written, by folder.
    var written: [EntryID: Set<[UInt8]>] = [:]
    /// Whether this scan has skipped a folder or missed an item, which may have moved into one.
    var mayHaveMisplaced = false
    /// The names that couldn't be examined, by folder.
    var failed: [EntryID: Set<[UInt8]>] = [:]
    /// New folders with the name of a missing one, which may still turn up elsewhere.
    var undecided: [(folder: EntryID, scope: Scope)]? = []

    init(_ folder: LocalFolder, watcher: (any FolderWatcher)?) {
        self.folder = folder
        self.trees = folder.trees
        self.watcher = watcher
        self.isWatching = watcher != nil
    }

    var isDirty: Bool { !self.dirty.isEmpty }

    /// Whether the next scan covers the whole folder.
    var willScanAll: Bool {
        if case .subtree = self.dirty[.root] { true } else { false }
    }

    // MARK: Where to look

    func mark(_ folder: EntryID, _ scope: Scope) {
        self.dirty[folder, default: .names([])].include(scope)
    }

    func mark(_ place: Place) { self.mark(place.parent, .names([Array(place.name.utf8)])) }

    func mark(_ event: FolderEvent) {
        switch event {
        // Events were lost, so anything may have changed.
        case .overflow: self.mark(.root, .subtree)
        case .changed(let watch, let name), .closed(let watch, let name):
            if let id = self.watches[watch], id == .root || self.trees[id]?.local != nil {
                let isWritten = event == .closed(watch: watch, name: name)
                if isWritten { self.written[id, default: []].insert(name) }
                if isWritten || !self.folder.features.hasChangeTimes,
                    let entry = self.trees.entry(at: Place(id, String(repairing: name)), on: .local)
                {
                    self.folder.report(.notified(entry.id, isWritten: isWritten))
                }
                return self.mark(id, .names([name]))
            }
            // The watched folder is no longer in the local tree.
            self.watches[watch] = nil
            self.watcher?.remove(watch)
        }
    }

    // MARK: Scanning

    /// Scans what has been marked.
    func scan(isCancelled: () -> Bool) throws(SyncError) {
        var oldWatches: [Int32] = []
        if self.willScanAll {
            oldWatches = self.watches.keys.sorted()
            self.ignored = [:]
            (self.watches, self.skipped, self.isWatching) = ([:], [:], self.watcher != nil)
        }
        self.work = Self.ordered(self.dirty)
        (self.dirty, self.undecided) = ([:], [])
        for _ in 0..<Self.maxPasses where !self.work.isEmpty {
            while let next = self.work.popLast() {
                guard !isCancelled() else { throw .remote(.cancelled) }
                self.visit(next.folder, next.scope)
            }
            if self.hasMovedFolder, !self.stalled.isEmpty {
                (self.work, self.stalled) = (Self.ordered(self.stalled), [:])
            } else {
                self.work = self.undecided.take() ?? []
            }
            self.hasMovedFolder = false
        }
        self.removeDetached()
        self.noteUnreadable()
        if exchange(&self.mayHaveMisplaced, with: false) { self.findMisplaced() }
        (self.missingFolders, self.written, self.replacedInodes) = ([:], [:], [])
        self.rules.endScan()
        // What is left stays marked, so that `isDirty` shows that the scan is incomplete.
        for (id, scope) in self.work + Self.ordered(self.stalled) + (self.undecided ?? [])
        where id == .root || self.trees.path(of: id, on: .local) != nil {
            self.mark(id, scope)
        }
        for watch in oldWatches where self.watches[watch] == nil { self.watcher?.remove(watch) }
        self.work = []
        self.stalled = [:]
    }

    /// Returns the folders with the oldest, which tend to be the topmost, at the end.
    private static func ordered(_ scopes: [EntryID: Scope]) -> [(folder: EntryID, scope: Scope)] {
        scopes.sorted { $0.key > $1.key }.map { ($0.key, $0.value) }
    }

    private func visit(_ id: EntryID, _ scope: Scope) {
        guard let path = self.trees.path(of: id, on: .local) else { return self.stall(id, scope) }
        do throws(FileError) {
            var listing = try self.read(id, at: path, scope)
            // Another folder may have taken this path. Comparing its listing would make all of this
            // one's items look deleted. Checking after the listing also covers a rename during it.
            guard try self.folder.hasFolder(id, at: path) else { throw .notFound(path: path) }
            if self.untracksShare(id, listing) { return }
            if let watch = listing.watch { self.watches[watch] = id }
            if self.readRules(of: id, at: path, listing, scope) {
                return self.work.append((id, .subtree))
            }
            if listing.isWhole { (self.skipped[id], self.ignored[id]) = (nil, nil) }
            if listing.isWhole, self.folder.isOnlyMetadata(listing.found, in: path) {
                self.folder.report(.foundEmpty(id))
            }
            if self.folder.features.hidesMappedWrites { self.checkContents(&listing, at: path) }
            // A settled file is known not to be ignored, but only under its remote path.
            if self.trees.path(of: id, on: .remote) == path { listing.removeUnchanged() }
            self.compare(listing, of: id, at: path, scope)
            self.noteOrigin(id, at: path)
            for item in listing.found
            where listing.isWhole && item.name.starts(with: SyncRules.temporaryPrefix.utf8) {
                try self.folder.cleanUp((path.isEmpty ? [] : Array("\(path)/".utf8)) + item.name)
            }
        } catch .notFound {
            self.stall(id, scope)
            if let place = self.trees[id]?.local?.place { self.visitLater(place) }
        } catch {
            self.skipped[id, default: [:]][[]] = SkippedItem(ItemError(error))
        }
    }

    /// Reads the files that look unchanged, and invalidates the stamps of those that aren't.
    private func checkContents(_ listing: inout Listing, at path: String) {
        let found = Dictionary(listing.found.map { ($0.name, $0.status) }) { first, _ in first }
        let prefix = path.isEmpty ? [] : Array("\(path)/".utf8)
        for (index, entry) in listing.known.enumerated() {
            guard let node = entry.local, let hash = node.content?.hash,
                let status = found[Array(node.place.name.utf8)], entry.isUnchanged(status)
            else { continue }
            let file = prefix + node.place.name.utf8
            // After an error, the job that hashes the file again reports it.
            do { if try self.folder.contentHash(of: file, status) == hash { continue } } catch {}
            // This stamp no longer matches the file's, so the comparison finds a change.
            listing.known[index].localStamp?.changed = -1
        }
    }

    /// Returns whether to scan a folder that is where it was. If it has no watch, it is a new one
    /// that the file system has given the old one's identity.
    func mustDescend(into id: EntryID, at path: String, _ scope: Scope) -> Bool {
        if case .subtree = scope { return true }
        if self.trees.unreadable.contains(id) { return true }
        do {
            return try self.watcher?.add(Array(path.utf8)).map { self.watches[$0] != id } ?? false
        } catch { return true }
    }

    func stall(_ id: EntryID, _ scope: Scope) {
        self.stalled[id, default: .names([])].include(scope)
    }

    func visitLater(_ place: Place) {
        guard place.parent != .detached else { return }
        self.work.append((place.parent, .names([Array(place.name.utf8)])))
    }

    /// Part or all of a folder, on disk and in the local tree.
    struct Listing {
        var found: [FolderEntry] = []
        var known: [SyncEntry] = []
        var isWhole = false
        var watch: Int32?

        /// Removes the settled files that are as they were, which usually are nearly all.
        mutating func removeUnchanged() {
            var positions = [UInt64: Int](minimumCapacity: self.found.count)
            for index in self.found.indices {
                positions[LocalStamp(self.found[index].status).inode] = index
            }
            var isKept = [Bool](repeating: true, count: self.found.count)
            self.known = self.known.filter { entry in
                guard !entry.isFolder,
                    let index = entry.localStamp.flatMap({ positions[$0.inode] }),
                    entry.isSettled, entry.isUnchanged(self.found[index].status),
                    entry.local?.attributes.isExecutable == self.found[index].status.isExecutable,
                    entry.local?.place.name.utf8.elementsEqual(self.found[index].name) == true
                else { return true }
                isKept[index] = false
                return false
            }
            self.found = self.found.indices.filter { isKept[$0] }.map { self.found[$0] }
        }
    }

    private func read(_ id: EntryID, at path: String, _ scope: Scope) throws(FileError) -> Listing {
        if case .names(let names) = scope, self.trees[id]?.isLeftover != true,
            let listing = self.read(names, in: id, at: path)
        {
            return listing
        }
        // The watch comes first, so that no change falls between the listing and the events.
        let watch = try self.watcher?.add(Array(path.utf8))
        if watch == nil { self.isWatching = false }
        return Listing(
            found: try self.folder.tree.list(Array(path.utf8)),
            known: self.trees.children(of: id, on: .local), isWhole: true, watch: watch)
    }

    /// Looks up single names. Returns `nil` if only a listing can tell how names are spelled.
    private func read(
        _ names: Set<[UInt8]>, in id: EntryID, at path: String
    ) -> Listing? {
        if let skipped = self.skipped[id],
            skipped[[]] != nil || skipped.values.contains(where: { $0.error == .nameCollision })
        {
            return nil
        }
        var (listing, keys) = (Listing(), Set<[UInt8]>())
        let prefix = path.isEmpty ? [] : Array("\(path)/".utf8)
        for name in names.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            let text = String(repairing: name)
            guard keys.insert(FoldedName.of(text)).inserted else { return nil }
            if let entry = self.trees.entry(at: Place(id, text), on: .local) {
                guard entry.local?.place.name.utf8.elementsEqual(name) == true else { return nil }
                listing.known.append(entry)
            }
            // A listing can tell if only this name fails.
            do {
                guard let status = try self.folder.tree.status(prefix + name) else { continue }
                listing.found.append(FolderEntry(name: name, status: status))
            } catch { return nil }
        }
        for name in names { self.skipped[id]?[name] = nil }
        self.ignored[id]?.subtract(names)
        return listing
    }

    /// Keeps the planner away from what can't be read, and lists only the topmost folders.
    private func noteUnreadable() {
        let folders = self.skipped.filter { $0.value[[]] != nil }.keys
        self.failed = self.failed.reduce(into: [:]) { failed, folder in
            let names = folder.value.filter { self.skipped[folder.key]?[$0] != nil }
            if !names.isEmpty { failed[folder.key] = names }
        }
        let items = self.failed.flatMap { folder, names in
            names.compactMap {
                self.trees.entry(at: Place(folder, String(repairing: $0)), on: .local)?.id
            }
        }
        self.folder.report(.unreadable(Set(folders).union(items)))
        for id in folders.sorted() {
            guard let parent = self.trees[id]?.local?.place.parent else { continue }
            if self.trees.isUnreadable(parent) { self.skipped[id]?[[]] = nil }
        }
    }

    /// Looks in the skipped folders for the items that are missing. A file that the user has moved
    /// into `docs`, which can't be synced beside `Docs`, must not be deleted for everyone.
    private func findMisplaced() {
        guard !self.skipped.isEmpty else { return }
        let missing = self.trees.openIDs.compactMap { self.trees[$0] }.filter(\.awaitsApproval)
        let stamps = Dictionary(missing.compactMap(\.localStamp).map { ($0.inode, $0) }) { $1 }
        var budget = stamps.isEmpty ? 0 : Self.maxSearchedItems
        for (folder, names) in self.skipped.sorted(by: { $0.key < $1.key }) {
            guard let path = self.trees.path(of: folder, on: .local) else { continue }
            for name in names.keys.sorted(by: { $0.lexicographicallyPrecedes($1) })
            where !name.isEmpty && names[name]?.error != .mountPoint
                && self.failed[folder]?.contains(name) != true
            {
                var queue = [(path.isEmpty ? [] : Array("\(path)/".utf8)) + name][...]
                while budget > 0, let next = queue.popFirst() {
                    let items: [FolderEntry]
                    do { items = try self.folder.tree.list(next) } catch { continue }
                    budget -= items.count + 1
                    for item in items where !item.status.isMountPoint {
                        if item.status.kind == .directory {
                            queue.append(next + "/".utf8 + item.name)
                        }
                        let stamp = LocalStamp(item.status)
                        guard stamps[stamp.inode]?.isSameFile(as: stamp) == true else { continue }
                        self.skipped[folder]?[name]?.inodes.insert(stamp.inode)
                    }
                }
            }
        }
    }

    /// Reports the deletion of what the scan has missed and not found elsewhere.
    private func removeDetached() {
        self.trees.walk(.detached, on: .local) { entry in
            self.folder.report(.deleted(entry.id))
            self.mayHaveMisplaced = true
            self.ignored[entry.id] = nil
            return true
        }
        self.skipped = self.skipped.filter {
            !$0.value.isEmpty && ($0.key == .root || self.trees[$0.key]?.local != nil)
        }
    }
}
