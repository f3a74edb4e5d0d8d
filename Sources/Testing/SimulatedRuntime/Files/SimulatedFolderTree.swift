import IORuntime
import Primitives

/// A folder on a simulated disk. `SimulatedDisk.folderConditions` says which kind of file system it
/// is on. It shares space, crashes and ASCII names with the machine's `FileSystem`.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SimulatedFolderTree: FolderTree, @unchecked Sendable {
    private static let maxNameBytes = 255
    private static let slash = UInt8(ascii: "/")

    /// A name in a directory. It is spelled as on the disk if the entry exists.
    private struct Place {
        let directory: DiskDirectory
        let name: String
        var entry: DiskEntry? { self.directory.names[self.name] }
    }

    let fileSystem: SimulatedFileSystem
    let root: DiskDirectory
    private let rootPath: String
    private var isClosed = false

    var disk: SimulatedDisk { self.fileSystem.disk }
    var conditions: FolderConditions { self.disk.folderConditions }

    init(_ fileSystem: SimulatedFileSystem, _ path: String) throws(FileError) {
        try fileSystem.begin(.metadata, "open", path)
        guard let root = fileSystem.disk.tree.directory(path) else { throw .notFound(path: path) }
        self.fileSystem = fileSystem
        self.root = root
        self.rootPath = path
    }

    package func close() { self.isClosed = true }

    package func pinnedPath() -> String { self.root.pinnedPath }

    // MARK: Reading

    package func status(_ path: [UInt8]) throws(FileError) -> EntryStatus? {
        try self.begin(.metadata, "statx", path)
        return self.entry(path).map(self.status(of:))
    }

    package func list(_ path: [UInt8]) throws(FileError) -> [FolderEntry] {
        try self.begin(.metadata, "readdir", path)
        return try self.directory(path).names.sorted { $0.key < $1.key }.map {
            FolderEntry(name: Self.bytes(of: $0.key), status: self.status(of: $0.value))
        }
    }

    private func status(of entry: DiskEntry) -> EntryStatus {
        let inode = entry.inode
        let file = inode as? DiskFile
        let created = self.conditions.hasBirthTimes ? inode.created : 0
        let number = inode.number + (self.fileSystem.isExternal ? 0 : self.conditions.inodeOffset)
        var status = EntryStatus(
            kind: file == nil ? .directory : file?.linkTarget == nil ? .file : .symbolicLink,
            identity: FileIdentity(inode: number, createdNanoseconds: created),
            sizeBytes: file?.linkTarget.map { UInt64($0.count) } ?? file?.content.sizeBytes ?? 0,
            modifiedNanoseconds: inode.modified, changedNanoseconds: inode.changed,
            isExecutable: file?.isExecutable == true, isOwnerOnly: inode.isOwnerOnly)
        status.device = self.device(of: inode)
        return status
    }

    private func device(of inode: DiskInode) -> UInt64 {
        self.conditions.subvolume.map(inode.isWithin) == true ? 1 : 0
    }

    package func open(_ path: [UInt8], _ mode: FileMode) throws(FileError) -> any File {
        let mayCreate = mode == .create || mode == .openOrCreate
        try self.begin(mayCreate ? .nameChange : .metadata, "open", path)
        if mode == .create || mayCreate && self.entry(path) == nil {
            try self.create(.file(DiskFile(at: self.fileSystem.now)), at: path)
        }
        return SimulatedFile(
            self.fileSystem, self.disk, try self.regularFile(path), path: self.shown(path),
            isReadOnly: mode == .read)
    }

    package func create(_ path: [UInt8], asIn folder: [UInt8]) throws(FileError) -> any File {
        _ = try self.directory(folder)
        return try self.open(path, .create)
    }

    package func readLink(_ path: [UInt8]) throws(FileError) -> [UInt8] {
        try self.begin(.metadata, "readlink", path)
        guard case .file(let file) = self.entry(path), let target = file.linkTarget else {
            throw .notFound(path: self.shown(path))
        }
        return target
    }

    package func isOpenForWriting(_ path: [UInt8]) -> Bool {
        do throws(FileError) {
            try self.begin(.metadata, "fcntl", path)
            return try self.regularFile(path).writerCount > 0
        } catch { return false }
    }

    /// A simulated machine has only one user.
    package func makePrivate(_ folder: [UInt8]) throws(FileError) { _ = try self.directory(folder) }

    package func freeBytes() throws(FileError) -> UInt64 {
        try self.begin(.metadata, "fstatvfs", [])
        return self.disk.freeBytes
    }

    package func isInPlace() -> Bool {
        do throws(FileError) { try self.begin(.metadata, "statx", []) } catch { return false }
        return self.disk.tree.directory(self.rootPath) === self.root
    }

    package func isLocal() -> Bool { !self.conditions.isRemote }

    package func watcher(on loop: any EventLoop) -> (any FolderWatcher)? {
        self.conditions.maxWatches > 0 ? SimulatedFolderWatcher(self) : nil
    }

    // MARK: Names

    package func createLink(_ path: [UInt8], to target: [UInt8]) throws(FileError) {
        try self.begin(.nameChange, "symlink", path)
        guard !target.isEmpty, !target.contains(0) else { throw self.invalid("symlink", path) }
        let link = DiskFile(at: self.fileSystem.now)
        link.linkTarget = target
        try self.create(.file(link), at: path)
    }

    package func createFolder(_ path: [UInt8]) throws(FileError) {
        try self.begin(.nameChange, "mkdir", path)
        try self.create(.directory(DiskDirectory(at: self.fileSystem.now)), at: path)
    }

    private func create(_ entry: DiskEntry, at path: [UInt8]) throws(FileError) {
        let place = try self.place(path)
        guard place.entry == nil else { throw .exists(path: self.shown(path)) }
        guard self.disk.freeBytes > 0 else { throw .full(path: self.shown(path)) }
        entry.inode.number = self.disk.tree.freeInodeNumbers.popLast() ?? 0
        self.disk.tree.setName(place.name, in: place.directory, to: entry)
        self.stamp([place])
    }

    package func removeFolder(_ path: [UInt8]) throws(FileError) -> Bool {
        try self.begin(.nameChange, "rmdir", path)
        let directory = try self.directory(path)
        guard directory.names.isEmpty else { return false }
        self.unlink(try self.place(path))
        for (watcher, number) in directory.watches { watcher.remove(number) }
        return true
    }

    package func remove(_ path: [UInt8]) throws(FileError) {
        try self.begin(.nameChange, "unlink", path)
        let place = try self.place(path)
        guard case .file = place.entry else { throw .notFound(path: self.shown(path)) }
        self.unlink(place)
    }

    private func unlink(_ place: Place) {
        self.freeNumber(at: place)
        self.disk.tree.setName(place.name, in: place.directory, to: nil)
        self.stamp([place])
    }

    private func freeNumber(at place: Place) {
        guard self.conditions.reusesInodes, let inode = place.entry?.inode,
            (inode as? DiskFile)?.openCount ?? 0 == 0
        else { return }
        self.disk.tree.freeInodeNumbers.append(inode.number)
    }

    package func rename(_ from: [UInt8], to: [UInt8]) throws(FileError) {
        try self.rename(from, to: to, replacesFile: false)
    }

    /// Renames an entry. With `replacesFile`, a file replaces another, as when an editor saves.
    package func rename(_ from: [UInt8], to: [UInt8], replacesFile: Bool) throws(FileError) {
        try self.begin(.nameChange, "rename", from)
        try self.validate(to, "rename")
        let source = try self.place(from)
        var target = try self.place(to)
        guard let entry = source.entry else { throw .notFound(path: self.shown(from)) }
        guard self.device(of: source.directory) == self.device(of: target.directory) else {
            throw .system(call: "rename", path: self.shown(to), errno: 18)  // EXDEV
        }
        // On a disk that ignores case, renaming a.txt to A.txt finds the source as its target. Use
        // the new spelling instead of the stored one.
        if target.entry?.inode === entry.inode, from != to {
            target = Place(directory: target.directory, name: Self.names(to).last ?? "")
        } else if let replaced = target.entry {
            guard replacesFile, from != to, case .file = entry, case .file = replaced else {
                throw .exists(path: self.shown(to))
            }
            self.freeNumber(at: target)
        }
        guard !self.isBelow(to, entry) else { throw self.invalid("rename", to) }
        self.disk.tree.rename(
            source.name, in: source.directory, to: target.name, in: target.directory)
        self.stamp([source, target])
    }

    package func exchange(_ first: [UInt8], _ second: [UInt8]) throws(FileError) -> Bool {
        try self.begin(.nameChange, "rename", second)
        let (source, target) = (try self.place(first), try self.place(second))
        guard let one = source.entry, let other = target.entry else {
            throw .notFound(path: self.shown(second))
        }
        guard self.conditions.canExchange, !self.isBelow(first, other), !self.isBelow(second, one)
        else { return false }
        self.disk.tree.exchange(
            source.name, in: source.directory, with: target.name, in: target.directory)
        self.stamp([source, target])
        return true
    }

    package func copyFile(_ from: [UInt8], to: [UInt8]) throws(FileError) {
        let (source, target) = (try self.open(from, .read), try self.open(to, .create))
        defer { for file in [source, target] { file.close() } }
        try target.write(source.read(Int(source.sizeBytes()), at: 0), at: 0)
    }

    /// Updates the times of entries whose names have changed, and of their directories.
    private func stamp(_ places: [Place]) {
        let now = self.fileSystem.now
        for place in places {
            (place.directory.modified, place.directory.changed) = (now, now)
            place.entry?.inode.changed = now
        }
    }

    // MARK: Attributes

    package func setModified(_ path: [UInt8], nanoseconds: Int64) throws(FileError) {
        try self.begin(.metadata, "utimens", path)
        self.change(try self.inode(path)) { $0.modified = self.fileSystem.rounded(nanoseconds) }
    }

    package func setExecutable(_ path: [UInt8], _ isExecutable: Bool) throws(FileError) {
        try self.begin(.metadata, "chmod", path)
        self.change(try self.regularFile(path)) { $0.isExecutable = isExecutable }
    }

    package func setOwnerOnly(_ path: [UInt8], _ isOwnerOnly: Bool) throws(FileError) {
        try self.begin(.metadata, "chmod", path)
        let inode = try self.inode(path)
        if inode is DiskFile { _ = try self.regularFile(path) }
        self.change(inode) { $0.isOwnerOnly = isOwnerOnly }
    }

    package func copyPermissions(from: [UInt8], to: [UInt8]) throws(FileError) {
        try self.setExecutable(to, try self.regularFile(from).isExecutable)
        try self.setOwnerOnly(to, try self.regularFile(from).isOwnerOnly)
    }

    package func touch(_ path: [UInt8]) throws(FileError) -> Int64 {
        try self.begin(.metadata, "utimens", path)
        self.change(try self.inode(path)) { $0.modified = self.fileSystem.now }
        return self.fileSystem.now
    }

    package func hidesMappedWrites(probing path: [UInt8]) throws(FileError) -> Bool {
        try self.fileSystem.begin(.metadata, "mmap", self.shown(path))
        return false
    }

    private func change<Inode: DiskInode>(_ inode: Inode, _ change: (Inode) -> Void) {
        change(inode)
        inode.changed = self.fileSystem.now
        inode.notifyWatchers()
    }

    /// Syncs no more than it must: other files' contents can still be lost.
    package func sync(_ paths: [[UInt8]]) throws(FileError) {
        try self.begin(.sync(sizeBytes: 0), "fsync", [])
        for path in paths {
            var entry: DiskEntry? = .directory(self.root)
            for name in Self.names(path) {
                guard case .directory(let directory) = entry else { break }
                let place = self.place(name, in: directory)
                self.disk.tree.sync(place.name, in: directory)
                entry = place.entry
            }
            if case .file(let file) = entry { file.content.synced() }
        }
    }
}

// MARK: - Resolving paths

extension SimulatedFolderTree {
    /// Starts a system call.
    func begin(
        _ operation: SimulatedDisk.Operation, _ call: String, _ path: [UInt8]
    ) throws(FileError) {
        if !self.fileSystem.isExternal, self.fileSystem.isAlive { self.disk.beforeFolderCall() }
        try self.fileSystem.begin(operation, call, self.rootPath)
        if self.isClosed { throw .system(call: call, path: self.shown(path), errno: 9) }  // EBADF
        try self.validate(path, call)
    }

    private func validate(_ path: [UInt8], _ call: String) throws(FileError) {
        guard !path.isEmpty else { return }
        for name in path.split(separator: Self.slash, omittingEmptySubsequences: false) {
            // Rejects "", "." and "..", and names with a NUL.
            guard name.count > 2 || name.contains(where: { $0 != UInt8(ascii: ".") }),
                !name.contains(0)
            else { throw self.invalid("open", path) }
            guard name.count <= Self.maxNameBytes else {
                throw .system(call: call, path: self.shown(path), errno: 36)  // ENAMETOOLONG
            }
        }
    }

    func directory(_ path: [UInt8]) throws(FileError) -> DiskDirectory {
        guard case .directory(let directory) = self.entry(path) else {
            throw .notFound(path: self.shown(path))
        }
        return directory
    }

    private func regularFile(_ path: [UInt8]) throws(FileError) -> DiskFile {
        guard case .file(let file) = self.entry(path), file.linkTarget == nil else {
            throw .notFound(path: self.shown(path))
        }
        return file
    }

    private func inode(_ path: [UInt8]) throws(FileError) -> DiskInode {
        guard let entry = self.entry(path) else { throw .notFound(path: self.shown(path)) }
        return entry.inode
    }

    private func entry(_ path: [UInt8]) -> DiskEntry? { self.entry(Self.names(path)[...]) }

    private func entry(_ names: ArraySlice<String>) -> DiskEntry? {
        names.reduce(DiskEntry.directory(self.root)) { entry, name -> DiskEntry? in
            guard case .directory(let directory) = entry else { return nil }
            return self.place(name, in: directory).entry
        }
    }

    private func place(_ path: [UInt8]) throws(FileError) -> Place {
        let names = Self.names(path)
        guard let name = names.last, case .directory(let directory) = self.entry(names.dropLast())
        else { throw .notFound(path: self.shown(path)) }
        return self.place(name, in: directory)
    }

    private func place(_ name: String, in directory: DiskDirectory) -> Place {
        guard self.conditions.foldsCase, directory.names[name] == nil else {
            return Place(directory: directory, name: name)
        }
        let fold = { FoldedName.of(String(decoding: Self.bytes(of: $0), as: UTF8.self)) }
        let folded = fold(name)
        let stored = directory.names.keys.filter { fold($0) == folded }.min()
        return Place(directory: directory, name: stored ?? name)
    }

    private func isBelow(_ path: [UInt8], _ ancestor: DiskEntry) -> Bool {
        let names = Self.names(path)
        return names.indices.contains { self.entry(names[..<$0])?.inode === ancestor.inode }
    }

    /// Splits a path into the disk's names. They are the bytes read as Latin-1, because `String`
    /// would treat two spellings of a UTF-8 name as equal.
    private static func names(_ path: [UInt8]) -> [String] {
        path.split(separator: Self.slash).map {
            String(String.UnicodeScalarView($0.map(Unicode.Scalar.init)))
        }
    }

    static func bytes(of name: String) -> [UInt8] {
        name.unicodeScalars.map { UInt8(truncatingIfNeeded: $0.value) }
    }

    private func invalid(_ call: String, _ path: [UInt8]) -> FileError {
        .system(call: call, path: self.shown(path), errno: 22)  // EINVAL
    }

    private func shown(_ path: [UInt8]) -> String {
        path.isEmpty ? self.rootPath : self.rootPath + "/" + String(decoding: path, as: UTF8.self)
    }
}
