import Cryptography
import IORuntime
import Primitives
import Synchronization

/// The temporary file of a download. It is next to the target, and is renamed once it is complete
/// and verified, so a failed download leaves an existing file as it was.
struct PartialDownload: Sendable {
    private let name: String
    private let directory: String
    private let flags: FileFlags
    private let modified: Timestamp?
    private let syncs: Bool
    private let client: FileClient
    private let isResumable: (@Sendable (FileClientError) -> Bool)?
    private let temporary: String

    /// - Parameters:
    ///   - name: The path below `directory`, which `DownloadName` must have validated.
    ///   - directory: The target, created if necessary. Its own path may contain symbolic links.
    ///   - modified: The modification time to set, or `nil` to leave the time of the download.
    ///   - sync: Whether the file must survive a power failure once `write` returns.
    ///   - isResumable: If given, the file outlasts an interrupted program, and those errors for
    ///     which this returns `true`. The next run finds it, since its name follows from `name`.
    init(
        _ name: String, in directory: String, _ flags: FileFlags, modified: Timestamp? = nil,
        sync: Bool, _ client: FileClient, isResumable: (@Sendable (FileClientError) -> Bool)? = nil
    ) {
        (self.name, self.directory, self.flags, self.modified) = (name, directory, flags, modified)
        (self.syncs, self.client, self.isResumable) = (sync, client, isResumable)
        let digits =
            isResumable == nil ? client.environment.randomBytes(8) : SHA256.hash(Array(name.utf8))
        let folder = Self.parent(of: "\(directory)/\(name)")
        self.temporary = "\(folder)/\(Self.temporaryName(digits))"
    }

    private var path: String { "\(self.directory)/\(self.name)" }
    private var files: any FileSystem { self.client.environment.files }

    /// Opens the file, has `fill` write it, and renames it into place.
    ///
    /// - Parameter fill: Returns the size of the content. Anything after that is cut off.
    /// - Throws: `.busy` if another process has the file, `.blockedByEntry`, `.file`, or the error
    ///   of `fill`.
    func write(
        _ fill: (any File) async throws(FileClientError) -> UInt64
    ) async throws(FileClientError) {
        let environment = self.client.environment
        if self.isResumable == nil { self.track(true) }
        defer { self.track(false) }
        let file = try await environment.blocking(.disk, throwing: self.open)
        defer { file.close() }
        let sizeBytes: UInt64
        do { sizeBytes = try await fill(file) } catch {
            if self.isResumable?(error) != true { await environment.blocking(.disk, self.remove) }
            throw error
        }
        try await environment.blocking(.disk) { () throws(FileClientError) in
            try self.finish(file, sizeBytes: sizeBytes)
        }
    }

    /// Writes a small file in one trip to the disk threads. Returns `false`, and writes nothing, if
    /// it fails the check.
    func write(_ bytes: [UInt8], _ check: ContentCheck) async throws(FileClientError) -> Bool {
        self.track(true)
        defer { self.track(false) }
        return try await self.client.environment.blocking(.disk) { () throws(FileClientError) in
            guard check.updated(with: bytes).mismatch == nil else { return false }
            let file = try self.open()
            defer { file.close() }
            try self.finish(file, writing: bytes, sizeBytes: UInt64(bytes.count))
            return true
        }
    }

    /// Tells the client whether to remove the temporary file if the program is interrupted.
    private func track(_ isTracked: Bool) {
        self.client.partialFiles.withLock {
            if isTracked { _ = $0.insert(self.temporary) } else { _ = $0.remove(self.temporary) }
        }
    }

    // MARK: - Blocking calls

    /// Creates the folders, and opens the temporary file. It is private if the final one may be.
    private func open() throws(FileClientError) -> any File {
        try Self.createFolders(Self.folders(of: self.name), in: self.directory, self.files)
        let mode: FileMode = self.isResumable == nil ? .create : .openOrCreate
        if mode == .openOrCreate, let kind = try self.kind(self.temporary), kind != .file {
            throw .blockedByEntry(path: self.temporary, kind)
        }
        let isPrivate = try self.kind(self.path) == .file || self.flags.isOwnerOnly
        do throws(FileError) {
            let file =
                try isPrivate
                ? self.files.openPrivate(self.temporary, mode)
                : self.files.open(self.temporary, mode)
            guard mode == .openOrCreate, try !file.tryLock() else { return file }
            file.close()
        } catch {
            // The temporary name wouldn't show the user which file has failed.
            guard case .system(let call, _, let errno) = error else { throw .file(error) }
            throw .file(.system(call: call, path: self.path, errno: errno))
        }
        throw .busy(path: self.path)
    }

    private func finish(
        _ file: any File, writing bytes: [UInt8] = [], sizeBytes: UInt64
    ) throws(FileClientError) {
        var isRenamed = false
        defer { if !isRenamed, self.isResumable == nil { self.remove() } }
        let replaced = try self.kind(self.path)
        if replaced == .directory { throw .blockedByEntry(path: self.path, .directory) }
        try Self.calling { () throws(FileError) in
            if !bytes.isEmpty { try file.write(bytes, at: 0) }
            if try file.sizeBytes() != sizeBytes { try file.truncate(to: sizeBytes) }
            if replaced == .file || self.flags.isOwnerOnly {
                try self.files.copyPermissions(
                    from: replaced == .file ? self.path : self.temporary, to: self.temporary,
                    isOwnerOnly: self.flags.isOwnerOnly)
            }
            if self.flags.isExecutable { try self.files.makeExecutable(self.temporary) }
            if let modified { try self.files.setModified(self.temporary, to: modified) }
            if self.syncs { try file.sync() }
            try self.files.rename(self.temporary, to: self.path)
            isRenamed = true
            if self.syncs { try self.files.syncDirectory(Self.parent(of: self.path)) }
        }
    }

    private func remove() {
        do { try self.files.remove(self.temporary) } catch {
            // The transfer has already failed, and reports that error instead.
        }
    }

    private func kind(_ path: String) throws(FileClientError) -> FileKind? {
        do { return try self.files.kind(path) } catch { throw .file(error) }
    }

    // MARK: - Folders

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

    /// Returns the name of a temporary file, made from the first 8 of these bytes.
    static func temporaryName(_ bytes: [UInt8]) -> String {
        ".holdfast-\(Hex.encode(bytes.prefix(8))).part"
    }
}
