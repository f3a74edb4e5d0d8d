import IORuntime
import Primitives

/// One process's view of its machine's disks.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SimulatedFileSystem: FileSystem, @unchecked Sendable {
    unowned let simulator: Simulator
    /// The root disk, which alone has ordered stores and synced folders.
    let disk: SimulatedDisk
    /// The disk's `processGeneration` when the process started.
    let generation: Int

    /// Whether it belongs to another program, whose calls take no time and are no crash points.
    let isExternal: Bool

    private unowned let node: SimulatedNode

    init(_ simulator: Simulator, _ node: SimulatedNode, isExternal: Bool = false) {
        self.isExternal = isExternal
        self.simulator = simulator
        self.node = node
        self.disk = node.disk
        self.generation = node.disk.processGeneration
    }

    /// The time as the file system records it, in nanoseconds.
    var now: Int64 {
        self.rounded(self.node.clock.wall(at: self.simulator.now).milliseconds * 1_000_000)
    }

    func rounded(_ nanoseconds: Int64) -> Int64 {
        nanoseconds - nanoseconds % self.disk.folderConditions.timeResolution.wholeNanoseconds
    }

    private func mountedDisk(at path: String) -> SimulatedDisk {
        self.node.chunkDisks.first { disk in
            disk.mountPoint.map { (path + "/").hasBytePrefix($0 + "/") } ?? false
        } ?? self.disk
    }

    /// Starts a system call, and returns its disk. Throws EIO if the process is dead.
    @discardableResult
    func begin(
        _ operation: SimulatedDisk.Operation, _ call: String, _ path: String,
        on disk: SimulatedDisk? = nil
    ) throws(FileError) -> SimulatedDisk {
        if !self.isExternal { self.simulator.noteBlockingCall(call, path) }
        guard self.isExternal ? self.isAlive : self.disk.begin(operation, by: self.generation)
        else {
            throw Self.deviceError(call, path)
        }
        let disk = disk ?? self.mountedDisk(at: path)
        if !self.isExternal, let errno = disk.serve(operation, in: path) {
            throw .system(call: call, path: path, errno: errno)
        }
        return disk
    }

    /// Whether the process is alive.
    var isAlive: Bool { self.generation == self.disk.processGeneration }

    static func deviceError(_ call: String, _ path: String) -> FileError {
        .system(call: call, path: path, errno: 5)  // EIO
    }

    package func open(_ path: String, _ mode: FileMode) throws(FileError) -> any File {
        let disk = self.mountedDisk(at: path)
        let entry = disk.tree.entry(path)
        let creates = entry == nil && (mode == .create || mode == .openOrCreate)
        try self.begin(creates ? .nameChange : .metadata, "open", path)
        if disk.state == .readOnly, mode != .read, entry != nil || creates {
            throw .system(call: "open", path: path, errno: 30)  // EROFS
        }
        let file: DiskFile
        switch (entry, mode) {
        case (.directory, _): throw .system(call: "open", path: path, errno: 21)  // EISDIR
        case (.file, .create): throw .exists(path: path)
        case (.file(let existing), .read), (.file(let existing), .update),
            (.file(let existing), .openOrCreate):
            file = existing
        case (nil, .read), (nil, .update): throw .notFound(path: path)
        case (nil, .openOrCreate), (nil, .create): file = try self.createFile(path, on: disk)
        }
        return SimulatedFile(self, disk, file, path: path, isReadOnly: mode == .read)
    }

    private func createFile(_ path: String, on disk: SimulatedDisk) throws(FileError) -> DiskFile {
        guard let (directory, name) = disk.tree.parent(of: path) else {
            throw .notFound(path: path)
        }
        if disk.freeBytes == 0 { throw .full(path: path) }
        let file = DiskFile(at: self.now)
        directory.modified = self.now
        disk.tree.setName(name, in: directory, to: .file(file))
        return file
    }

    package func list(_ directory: String) throws(FileError) -> [String] {
        let disk = try self.begin(.metadata, "list", directory)
        guard let found = disk.tree.directory(directory) else {
            throw .notFound(path: directory)
        }
        return found.names.keys.sorted()
    }

    package func status(_ path: String) throws(FileError) -> FileStatus? {
        let disk = try self.begin(.metadata, "stat", path)
        let device = UInt64(self.node.disks.firstIndex { $0 === disk } ?? 0)
        switch disk.tree.entry(path) {
        case nil: return nil
        case .directory(let directory):
            return FileStatus(
                isDirectory: true, sizeBytes: 4096,
                modified: Timestamp(milliseconds: directory.modified / 1_000_000),
                permissions: 0o755, device: device)
        case .file(let file):
            return FileStatus(
                isDirectory: false, sizeBytes: file.content.sizeBytes,
                modified: Timestamp(milliseconds: file.modified / 1_000_000),
                permissions: file.isExecutable ? 0o755 : 0o644, device: device)
        }
    }

    /// Only a `SimulatedFolderTree` knows symbolic links.
    package func kind(_ path: String) throws(FileError) -> FileKind? {
        try self.status(path).map { $0.isDirectory ? .directory : .file }
    }

    package func makeDirectory(_ path: String) throws(FileError) {
        let disk = try self.begin(.nameChange, "mkdir", path)
        var directory = disk.tree.root
        for name in disk.tree.names(of: path) {
            switch directory.names[name] {
            case .directory(let next): directory = next
            case .file: throw .exists(path: path)
            case nil where "/\(name)".hasBytePrefix(DiskDirectory.pinnedPrefix):
                throw .notFound(path: path)
            case nil:
                let created = DiskDirectory(at: self.now)
                disk.tree.setName(name, in: directory, to: .directory(created))
                directory = created
            }
        }
    }

    package func rename(_ from: String, to: String) throws(FileError) {
        let disk = try self.begin(.nameChange, "rename", from)
        guard disk === self.mountedDisk(at: to) else {
            throw .system(call: "rename", path: to, errno: 18)  // EXDEV
        }
        guard let source = disk.tree.parent(of: from),
            let entry = source.directory.names[source.name]
        else { throw .notFound(path: from) }
        guard let target = disk.tree.parent(of: to) else { throw .notFound(path: to) }
        switch (entry, target.directory.names[target.name]) {
        case (_, nil), (.file, .file): break
        case (.directory, .directory(let replaced)):
            // ENOTEMPTY
            guard replaced.names.isEmpty else {
                throw .system(call: "rename", path: to, errno: 39)
            }
        case (.file, .directory): throw .system(call: "rename", path: to, errno: 21)  // EISDIR
        case (.directory, .file): throw .system(call: "rename", path: to, errno: 20)  // ENOTDIR
        }
        disk.tree.rename(
            source.name, in: source.directory, to: target.name, in: target.directory)
    }

    package func remove(_ path: String) throws(FileError) {
        let disk = try self.begin(.nameChange, "unlink", path)
        guard let (directory, name) = disk.tree.parent(of: path),
            let entry = directory.names[name]
        else { throw .notFound(path: path) }
        guard case .file = entry else {
            throw .system(call: "unlink", path: path, errno: 21)  // EISDIR
        }
        disk.tree.setName(name, in: directory, to: nil)
    }

    package func removeTree(_ path: String) throws(FileError) {
        let disk = try self.begin(.nameChange, "removeTree", path)
        guard let (directory, name) = disk.tree.parent(of: path) else { return }
        disk.tree.removeTree(name, in: directory)
    }

    package func syncDirectory(_ path: String) throws(FileError) {
        let disk = try self.begin(.sync(sizeBytes: 0), "fsync", path)
        guard let directory = disk.tree.directory(path) else { throw .notFound(path: path) }
        if disk.drawSyncFailure() { throw Self.deviceError("fsync", path) }
        disk.tree.sync(directory)
    }

    package func makeExecutable(_ path: String) throws(FileError) {
        let disk = try self.begin(.metadata, "chmod", path)
        guard let file = disk.tree.file(path) else { throw .notFound(path: path) }
        file.isExecutable = true
    }

    /// A simulated machine has only one user.
    package func copyPermissions(from: String, to: String, isOwnerOnly: Bool) throws(FileError) {
        if self.disk.tree.file(from)?.isExecutable == true { try self.makeExecutable(to) }
    }

    package func openPrivate(_ path: String, _ mode: FileMode) throws(FileError) -> any File {
        try self.open(path, mode)
    }

    package func setModified(_ path: String, to time: Timestamp) throws(FileError) {
        let disk = try self.begin(.metadata, "utimens", path)
        guard let file = disk.tree.file(path) else { throw .notFound(path: path) }
        file.modified = time.milliseconds * 1_000_000
    }

    package func space(
        _ path: String
    ) throws(FileError) -> (totalBytes: UInt64, freeBytes: UInt64) {
        let disk = try self.begin(.metadata, "statvfs", path)
        return (disk.sizeBytes, disk.freeBytes)
    }

    /// Records that a file's content has changed.
    func changed(_ file: DiskFile) {
        let now = self.now
        (file.modified, file.changed) = (now, now)
        file.notifyWatchers()
    }
}
