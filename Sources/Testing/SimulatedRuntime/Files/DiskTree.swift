import IORuntime
import Primitives

/// What files and directories have in common. Times are in nanoseconds since 1970, and a power cut
/// doesn't revert them.
class DiskInode {
    /// The inode number, or 0 until it first has a name.
    var number: UInt64 = 0
    let created: Int64
    var modified: Int64
    var changed: Int64
    var isOwnerOnly = false
    /// Where it was last given a name.
    fileprivate weak var parent: DiskDirectory?
    fileprivate var name = ""

    init(at now: Int64) { (self.created, self.modified, self.changed) = (now, now, now) }

    /// Returns whether it is the directory with this number, or below that.
    func isWithin(_ number: UInt64) -> Bool {
        self.number == number || self.parent?.isWithin(number) == true
    }

    /// Tells the watchers of its directory that it has changed.
    func notifyWatchers(isClosed: Bool = false) {
        guard let parent, parent.names[self.name]?.inode === self else { return }
        parent.notifyWatchers(of: self.name, isClosed: isClosed)
    }
}

/// A regular file or a symbolic link.
final class DiskFile: DiskInode {
    var content = PagedContent()
    var linkTarget: [UInt8]?
    var isExecutable = false
    /// The open file that holds the lock, if any.
    var lockHolder: ObjectIdentifier?
    /// The number of visible names. The space is freed when this and `openCount` are both zero.
    fileprivate(set) var linkCount = 0
    var openCount = 0
    var writerCount = 0

    fileprivate var isHeld: Bool { self.linkCount > 0 || self.openCount > 0 }
    fileprivate var usedBytes: UInt64 {
        UInt64(self.content.allocatedPages * PagedContent.pageBytes)
    }
}

final class DiskDirectory: DiskInode {
    /// The entries that processes see.
    var names: [String: DiskEntry] = [:]
    /// The entries that survive a power cut.
    fileprivate var durableNames: [String: DiskEntry] = [:]
    /// The ordered store in this directory, if any.
    var store: StoreMedium?
    var watches: [(watcher: SimulatedFolderWatcher, number: Int32)] = []

    static let pinnedPrefix = "/inode-"
    /// A path that leads here after any move, like one in /proc/self/fd.
    var pinnedPath: String { "\(Self.pinnedPrefix)\(self.number)-\(self.created)" }

    /// Returns the relative path of the directory at or below this one that has `pinnedPath`.
    fileprivate func path(to pinnedPath: String) -> String? {
        if self.pinnedPath == pinnedPath { return "" }
        for case (let name, .directory(let child)) in self.names {
            if let rest = child.path(to: pinnedPath) { return "\(name)/\(rest)" }
        }
        return nil
    }

    func notifyWatchers(of name: String, isClosed: Bool = false) {
        let event = isClosed ? FolderEvent.closed : FolderEvent.changed
        for (watcher, number) in self.watches {
            watcher.report(event(number, SimulatedFolderTree.bytes(of: name)))
        }
    }
}

enum DiskEntry {
    case file(DiskFile)
    case directory(DiskDirectory)

    var inode: DiskInode {
        switch self {
        case .file(let file): file
        case .directory(let directory): directory
        }
    }
}

/// The directory tree of a disk, in its visible and its durable version.
///
/// Unsynced directory changes are kept in one ordered journal. Each entry is atomic, even a rename
/// between two directories. Syncing a directory makes the entries that touch it durable, together
/// with those they depend on. A power cut keeps a prefix of the rest.
struct DiskTree {
    /// The maximum number of unsynced changes. At the limit the older half becomes durable, as file
    /// systems commit their journals periodically.
    static let journalLimit = 256

    private struct NameChange {
        let directory: DiskDirectory
        let name: String
        let entry: DiskEntry?
    }

    private(set) var root = DiskDirectory(at: 0)
    private(set) var usedBytes: UInt64 = 0
    /// The number of names with which each path leads to the root: those of the mount point.
    var mountDepth = 0
    private var journal: [[NameChange]] = []
    private var lastInodeNumber: UInt64 = 1
    /// The numbers that a `SimulatedFolderTree` has freed, and reuses.
    var freeInodeNumbers: [UInt64] = []

    /// Splits a path into names, skipping "." and empty ones and resolving "..".
    static func components(_ path: String) -> [String] {
        var parts: [String] = []
        for part in path.splitBytes(separator: "/") where part != "." {
            if part == ".." {
                parts.removeLast(parts.isEmpty ? 0 : 1)
            } else {
                parts.append(String(part))
            }
        }
        return parts
    }

    func names(of path: String) -> ArraySlice<String> {
        guard path.hasBytePrefix(DiskDirectory.pinnedPrefix) else {
            return Self.components(path).dropFirst(self.mountDepth)
        }
        let parts = path.splitBytes(separator: "/").map(String.init)
        guard let start = self.root.path(to: "/" + parts[0]) else { return parts[...] }
        return Self.components(start + parts.dropFirst().joined(separator: "/"))[...]
    }

    func entry(_ path: String) -> DiskEntry? { self.entry(self.names(of: path)) }

    private func entry(_ parts: ArraySlice<String>) -> DiskEntry? {
        var entry = DiskEntry.directory(self.root)
        for part in parts {
            guard case .directory(let directory) = entry, let next = directory.names[part] else {
                return nil
            }
            entry = next
        }
        return entry
    }

    func file(_ path: String) -> DiskFile? {
        guard case .file(let file) = self.entry(path) else { return nil }
        return file
    }

    func directory(_ path: String) -> DiskDirectory? {
        guard case .directory(let directory) = self.entry(path) else { return nil }
        return directory
    }

    /// Returns a path's parent directory and last name.
    func parent(of path: String) -> (directory: DiskDirectory, name: String)? {
        let parts = self.names(of: path)
        guard let name = parts.last,
            case .directory(let directory) = self.entry(parts.dropLast())
        else { return nil }
        return (directory, name)
    }
}

// MARK: - Changes

extension DiskTree {
    mutating func setName(_ name: String, in directory: DiskDirectory, to entry: DiskEntry?) {
        self.change([NameChange(directory: directory, name: name, entry: entry)])
    }

    mutating func rename(
        _ from: String, in source: DiskDirectory, to: String, in target: DiskDirectory
    ) {
        guard let entry = source.names[from] else { return }
        if source === target, from == to { return }
        self.change([
            NameChange(directory: target, name: to, entry: entry),
            NameChange(directory: source, name: from, entry: nil),
        ])
    }

    mutating func exchange(
        _ first: String, in source: DiskDirectory, with second: String, in target: DiskDirectory
    ) {
        self.change([
            NameChange(directory: target, name: second, entry: source.names[first]),
            NameChange(directory: source, name: first, entry: target.names[second]),
        ])
    }

    /// Removes an entry recursively, with one journal entry per name.
    mutating func removeTree(_ name: String, in directory: DiskDirectory) {
        guard let entry = directory.names[name] else { return }
        if case .directory(let inner) = entry {
            for child in inner.names.keys.sorted() { self.removeTree(child, in: inner) }
            self.usedBytes -= inner.store?.sizeBytes ?? 0
        }
        self.setName(name, in: directory, to: nil)
    }

    private mutating func change(_ changes: [NameChange]) {
        if self.journal.count >= Self.journalLimit { self.commit(Self.journalLimit / 2) }
        self.journal.append(changes)
        for change in changes {
            let old = change.directory.names[change.name]
            change.directory.names[change.name] = change.entry
            if case .file(let file)? = change.entry { self.modify(file) { $0.linkCount += 1 } }
            if case .file(let file)? = old { self.modify(file) { $0.linkCount -= 1 } }
            if let inode = change.entry?.inode {
                (inode.parent, inode.name) = (change.directory, change.name)
                if inode.number == 0 {
                    self.lastInodeNumber += 1
                    inode.number = self.lastInodeNumber
                }
            }
            change.directory.notifyWatchers(of: change.name)
            if case .directory(let moved)? = old {
                for (watcher, _) in moved.watches { watcher.moved(moved) }
            }
        }
    }

    /// Modifies a file and updates `usedBytes`.
    mutating func modify<Result>(_ file: DiskFile, _ change: (DiskFile) -> Result) -> Result {
        let before = file.isHeld ? file.usedBytes : 0
        let result = change(file)
        self.usedBytes += file.isHeld ? file.usedBytes : 0
        self.usedBytes -= before
        return result
    }

    /// Updates `usedBytes` after a store has changed in size.
    mutating func storeChanged(fromBytes before: UInt64, toBytes after: UInt64) {
        self.usedBytes += after
        self.usedBytes -= min(before, self.usedBytes)
    }
}

// MARK: - Syncs and power cuts

extension DiskTree {
    /// Makes a directory's entries durable, together with the changes that they depend on.
    mutating func sync(_ directory: DiskDirectory) {
        var wanted: Set<ObjectIdentifier> = [ObjectIdentifier(directory)]
        var chosen = [Bool](repeating: false, count: self.journal.count)
        // A rename from /a to /b needs the earlier change in /a that created the name. So go
        // backwards, and add every directory that a chosen entry touches.
        for index in self.journal.indices.reversed() {
            let touched = self.journal[index].map { ObjectIdentifier($0.directory) }
            guard touched.contains(where: wanted.contains) else { continue }
            chosen[index] = true
            wanted.formUnion(touched)
        }
        var kept: [[NameChange]] = []
        for (index, changes) in self.journal.enumerated() {
            if chosen[index] { Self.makeDurable(changes) } else { kept.append(changes) }
        }
        self.journal = kept
    }

    /// Makes one name durable, or its absence, by committing the journal up to its last change.
    mutating func sync(_ name: String, in directory: DiskDirectory) {
        let last = self.journal.lastIndex { changes in
            changes.contains { $0.directory === directory && $0.name == name }
        }
        self.commit(last.map { $0 + 1 } ?? 0)
    }

    private mutating func commit(_ count: Int) {
        for changes in self.journal.prefix(count) { Self.makeDurable(changes) }
        self.journal.removeFirst(count)
    }

    private static func makeDurable(_ changes: [NameChange]) {
        for change in changes { change.directory.durableNames[change.name] = change.entry }
    }

    mutating func powerCut(_ generator: inout SeededGenerator) {
        let survivors = generator.chance(0.25) ? 0 : generator.below(self.journal.count + 1)
        self.commit(survivors)
        self.journal = []
        self.freeInodeNumbers = []
        self.usedBytes = 0
        self.recover(self.root, &generator)
    }

    /// Resets the visible state to the durable one, recursively and in name order.
    private mutating func recover(
        _ directory: DiskDirectory, _ generator: inout SeededGenerator
    ) {
        directory.names = directory.durableNames
        if let store = directory.store {
            store.powerCut(&generator)
            self.usedBytes += store.sizeBytes
        }
        for name in directory.names.keys.sorted() {
            directory.names[name]?.inode.parent = directory
            directory.names[name]?.inode.name = name
            switch directory.names[name] {
            case .directory(let inner): self.recover(inner, &generator)
            case .file(let file):
                file.content.powerCut(&generator)
                (file.openCount, file.writerCount) = (0, 0)
                file.linkCount = 1
                self.usedBytes += file.usedBytes
            case nil: break
            }
        }
    }

    /// Drops open files, locks, and the stores' unflushed batches.
    mutating func processDied(_ generator: inout SeededGenerator) {
        var usedBytes: UInt64 = 0
        Self.walk(self.root, "") { _, entry in
            switch entry {
            case .file(let file):
                (file.openCount, file.writerCount) = (0, 0)
                file.lockHolder = nil
                usedBytes += file.usedBytes
            case .directory(let directory):
                directory.store?.processDied(&generator)
                usedBytes += directory.store?.sizeBytes ?? 0
            }
        }
        self.usedBytes = usedBytes
    }
}

// MARK: - Snapshots

/// A disk's files and stores at one instant. It can be restored repeatedly, on any machine.
///
/// `@unchecked Sendable`: its tree is never modified.
package struct DiskSnapshot: @unchecked Sendable {
    let tree: DiskTree
}

extension DiskTree {
    /// Returns an independent copy of the visible tree, in which all names are durable.
    func copy() -> DiskTree {
        var tree = self
        tree.journal = []
        tree.root = Self.copy(self.root)
        return tree
    }

    private static func copy(_ original: DiskDirectory) -> DiskDirectory {
        let directory = DiskDirectory(at: original.created)
        directory.store = original.store.map { StoreMedium(copying: $0) }
        for (name, entry) in original.names {
            let copied: DiskEntry
            switch entry {
            case .directory(let inner): copied = .directory(Self.copy(inner))
            case .file(let old):
                let file = DiskFile(at: old.created)
                (file.content, file.linkTarget) = (old.content, old.linkTarget)
                (file.isExecutable, file.linkCount) = (old.isExecutable, 1)
                copied = .file(file)
            }
            let (new, old) = (copied.inode, entry.inode)
            (new.number, new.modified, new.changed) = (old.number, old.modified, old.changed)
            new.isOwnerOnly = old.isOwnerOnly
            (new.parent, new.name) = (directory, name)
            directory.names[name] = copied
        }
        directory.durableNames = directory.names
        return directory
    }
}

// MARK: - Teardown

extension DiskTree {
    /// Frees the contents of all files and stores. The objects themselves may be retained by tasks
    /// of dead processes.
    mutating func discard() {
        Self.walk(self.root, "") { _, entry in
            switch entry {
            case .file(let file): file.content = PagedContent()
            case .directory(let directory): directory.store?.discard()
            }
        }
        let depth = self.mountDepth
        self = DiskTree()
        self.mountDepth = depth
    }
}

// MARK: - Traversal in name order

extension DiskTree {
    func files() -> [DurableFile] {
        var files: [DurableFile] = []
        Self.walk(self.root, "") { path, entry in
            if case .file(let file) = entry { files.append(DurableFile(path: path, file: file)) }
        }
        return files
    }

    private static func walk(
        _ directory: DiskDirectory, _ path: String, _ visit: (String, DiskEntry) -> Void
    ) {
        for name in directory.names.keys.sorted() {
            guard let entry = directory.names[name] else { continue }
            visit("\(path)/\(name)", entry)
            if case .directory(let inner) = entry { Self.walk(inner, "\(path)/\(name)", visit) }
        }
    }
}
