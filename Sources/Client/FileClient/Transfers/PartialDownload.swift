import IORuntime
import Primitives
import Synchronization

/// Writes a download to a temporary file, and renames it once it is complete and verified. It must
/// be used by a single task.
final class PartialDownload {
    /// The number of bytes written so far.
    private(set) var offset: UInt64 = 0
    /// The ETag of the version being downloaded.
    private(set) var etag: String?
    var flags = FileFlags()
    /// The modification time to set, or `nil` to leave the time of the download.
    var modified: Timestamp?

    private let directory: String
    private let name: String
    private let temporary: String
    private let environment: any Environment
    private let progress: TransferProgress
    private let files: PartialFiles
    private var file: (any File)?
    private var check = ContentCheck.none

    /// - Parameters:
    ///   - name: The path below `directory`, which `DownloadName` must have validated.
    ///   - directory: The target, created if necessary. Its own path may contain symbolic links.
    init(
        _ name: String, in directory: String, _ environment: any Environment,
        _ progress: TransferProgress, _ files: PartialFiles
    ) {
        self.files = files
        self.directory = directory
        self.name = name
        let folder = Self.folders(of: name).last.map { "\(directory)/\($0)" } ?? directory
        let name = PartialFiles.name(digits: Hex.encode(environment.randomBytes(8)))
        self.temporary = "\(folder)/\(name)"
        self.environment = environment
        self.progress = progress
    }

    private var path: String { "\(self.directory)/\(self.name)" }

    /// Discards all bytes, before a response that starts from the beginning.
    func restart(etag: String?, check: ContentCheck) {
        self.progress.rolledBack(self.offset)
        self.offset = 0
        self.etag = etag
        self.check = check
    }

    func append(_ bytes: [UInt8]) async throws(FileClientError) {
        let file = try await self.opened()
        let (offset, before) = (self.offset, self.check)
        self.check = try await self.environment.onDisk { () throws(FileError) -> ContentCheck in
            try file.write(bytes, at: offset)
            return before.updated(with: bytes)
        }
        self.offset += UInt64(bytes.count)
        self.progress.moved(bytes.count)
    }

    /// See `ContentCheck.mismatch`.
    var mismatch: (expected: String, received: String)? { self.check.mismatch }

    /// Renames the file into place. With `sync`, it survives a power failure once this returns.
    func finish(sync: Bool) async throws(FileClientError) {
        let (file, finalizer, size) = (try await self.opened(), self.finalizer, self.offset)
        try await self.environment.blocking(.disk) { () throws(FileClientError) in
            try finalizer.finish(file, sizeBytes: size, sync: sync)
        }
        self.files.remove(self.temporary)
        file.close()
        self.file = nil
    }

    /// Writes and finalizes a small file in one trip to the disk threads instead of four. Returns
    /// `false`, and writes nothing, after a checksum mismatch.
    func finish(whole bytes: [UInt8], sync: Bool) async throws(FileClientError) -> Bool {
        let (finalizer, check, directory) = (self.finalizer, self.check, self.directory)
        let folders = Self.folders(of: self.name)
        self.files.add(self.temporary)
        defer { self.files.remove(self.temporary) }
        let isWritten = try await self.environment.blocking(.disk) {
            () throws(FileClientError) -> Bool in
            guard check.updated(with: bytes).mismatch == nil else { return false }
            try Self.createFolders(folders, in: directory, finalizer.files)
            try finalizer.write(bytes, sync: sync)
            return true
        }
        if isWritten { self.progress.moved(bytes.count) }
        return isWritten
    }

    private var finalizer: Finalizer {
        Finalizer(
            files: self.environment.files, temporary: self.temporary, path: self.path,
            flags: self.flags, modified: self.modified)
    }

    /// The blocking calls that turn the temporary file into the final one.
    struct Finalizer: Sendable {
        let files: any FileSystem
        let temporary: String
        let path: String
        let flags: FileFlags
        let modified: Timestamp?

        /// Opens the temporary file, which is private if the final one may be.
        func open(_ mode: FileMode) throws(FileError) -> any File {
            do throws(FileError) {
                return try self.files.kind(self.path) == .file || self.flags.isOwnerOnly
                    ? self.files.openPrivate(self.temporary, mode)
                    : self.files.open(self.temporary, mode)
            } catch {
                // The temporary name wouldn't show the user which file has failed.
                guard case .system(let call, _, let errno) = error else { throw error }
                throw .system(call: call, path: self.path, errno: errno)
            }
        }

        func write(_ bytes: [UInt8], sync: Bool) throws(FileClientError) {
            let file = try PartialDownload.calling { () throws(FileError) in
                try self.open(.create)
            }
            defer { file.close() }
            do throws(FileClientError) {
                try PartialDownload.calling { () throws(FileError) in try file.write(bytes, at: 0) }
                try self.finish(file, sizeBytes: UInt64(bytes.count), sync: sync)
            } catch {
                self.removeTemporary()
                throw error
            }
        }

        func finish(_ file: any File, sizeBytes: UInt64, sync: Bool) throws(FileClientError) {
            let isBlocked = try PartialDownload.calling { () throws(FileError) -> Bool in
                let replaced = try self.files.kind(self.path)
                if replaced == .directory { return true }
                // An earlier version of the object may have been longer.
                if try file.sizeBytes() != sizeBytes { try file.truncate(to: sizeBytes) }
                if replaced == .file || self.flags.isOwnerOnly {
                    try self.files.copyPermissions(
                        from: replaced == .file ? self.path : self.temporary, to: self.temporary,
                        isOwnerOnly: self.flags.isOwnerOnly)
                }
                if self.flags.isExecutable { try self.files.makeExecutable(self.temporary) }
                if let modified { try self.files.setModified(self.temporary, to: modified) }
                if sync { try file.sync() }
                try self.files.rename(self.temporary, to: self.path)
                if sync { try self.files.syncDirectory(PartialDownload.parent(of: self.path)) }
                return false
            }
            if isBlocked { throw .blockedByEntry(path: self.path, .directory) }
        }

        func removeTemporary() {
            do { try self.files.remove(self.temporary) } catch {
                // The transfer has already failed, and reports that error instead.
            }
        }
    }

    /// Removes the temporary file.
    func abandon() async {
        self.progress.rolledBack(self.offset)
        self.offset = 0
        guard let file = self.file else { return }
        self.file = nil
        self.files.remove(self.temporary)
        let finalizer = self.finalizer
        await self.environment.blocking(.disk) {
            file.close()
            finalizer.removeTemporary()
        }
    }

    private func opened() async throws(FileClientError) -> any File {
        if let file = self.file { return file }
        let finalizer = self.finalizer
        try await Self.createFolders(
            Self.folders(of: self.name), in: self.directory, self.environment)
        self.files.add(self.temporary)
        let file = try await self.environment.onDisk { () throws(FileError) -> any File in
            try finalizer.open(.create)
        }
        self.file = file
        return file
    }

    /// Creates folders below `directory`, outermost first. Throws if an existing entry is not a
    /// folder, since a symbolic link could lead outside the directory.
    static func createFolders(
        _ folders: [String], in directory: String, _ environment: any Environment
    ) async throws(FileClientError) {
        let files = environment.files
        try await environment.blocking(.disk) { () throws(FileClientError) in
            try Self.createFolders(folders, in: directory, files)
        }
    }

    private static func createFolders(
        _ folders: [String], in directory: String, _ files: any FileSystem
    ) throws(FileClientError) {
        let blocked = try Self.calling { () throws(FileError) -> (path: String, kind: FileKind)? in
            try files.makeDirectory(directory)
            for folder in folders {
                let path = "\(directory)/\(folder)"
                var kind = try files.kind(path)
                if kind == nil {
                    try files.makeDirectory(path)
                    // That also succeeds if another download has just put a link to a folder there.
                    kind = try files.kind(path)
                }
                if let kind, kind != .directory { return (path, kind) }
            }
            return nil
        }
        if let blocked { throw .blockedByEntry(path: blocked.path, blocked.kind) }
    }

    private static func calling<Value>(
        _ calls: () throws(FileError) -> Value
    ) throws(FileClientError) -> Value {
        do { return try calls() } catch { throw .file(error) }
    }

    /// Returns a path's ancestors: `a` and `a/b` for `a/b/c`.
    static func folders(of name: String) -> [String] {
        let bytes = name.utf8
        return bytes.indices.filter { bytes[$0] == .slash }.map { String(name[..<$0]) }
    }

    static func parent(of path: String) -> String {
        path.utf8.lastIndex(of: .slash).map { String(path[..<$0]) } ?? "."
    }
}

/// Tracks a client's temporary files, so that an interrupted program can remove them.
final class PartialFiles: Sendable {
    private let state = Mutex<[String]>([])

    /// Returns the name of a temporary file, which is created next to its target.
    static func name(digits: some StringProtocol) -> String { ".holdfast-\(digits).part" }

    var paths: [String] { self.state.withLock { $0 } }

    func add(_ path: String) { self.state.withLock { $0.append(path) } }
    func remove(_ path: String) {
        self.state.withLock { paths in
            if let place = paths.firstIndex(of: path) { paths.remove(at: place) }
        }
    }
}
