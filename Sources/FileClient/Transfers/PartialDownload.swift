import IORuntime
import Primitives
import Synchronization

/// Writes a download to a temporary file, which gets its name when it has all bytes and the right
/// checksum. Only one task may use it.
final class PartialDownload {
    /// How many bytes are in the temporary file.
    private(set) var offset: UInt64 = 0
    /// The entity tag of the version that is being read.
    private(set) var etag: String?
    /// Whether somebody may run the file.
    var isExecutable = false
    /// The modification time that the file gets; nil: the time of the download.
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
    ///   - directory: created if it does not exist. Its own path may have symbolic links.
    ///   - name: the path below it, checked by `DownloadName`.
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

    /// Drops all bytes, before a response that starts at the beginning.
    func restart(etag: String?, check: ContentCheck) {
        self.progress.takenBack(self.offset)
        self.offset = 0
        self.etag = etag
        self.check = check
    }

    /// Appends bytes.
    func append(_ bytes: [UInt8]) async throws(FileClientFault) {
        let file = try await self.opened()
        let (offset, before) = (self.offset, self.check)
        self.check = try await self.blocking { () throws(FileFault) -> ContentCheck in
            try file.write(bytes, at: offset)
            return before.updated(with: bytes)
        }
        self.offset += UInt64(bytes.count)
        self.progress.moved(bytes.count)
    }

    /// See `ContentCheck.mismatch`.
    var mismatch: (expected: String, received: String)? { self.check.mismatch }

    /// Gives the file its name. With `sync`, the file survives a power cut after this returns.
    func finish(sync: Bool) async throws(FileClientFault) {
        let file = try await self.opened()
        let (isExecutable, modified) = (self.isExecutable, self.modified)
        let (files, temporary, path, size) = (
            self.environment.files, self.temporary, self.path, self.offset
        )
        let inTheWay = try await self.blocking { () throws(FileFault) -> FileKind? in
            if try files.kind(path) == .directory { return .directory }
            // An earlier version of the object may have been longer.
            if try file.sizeBytes() != size { try file.truncate(to: size) }
            if isExecutable { try files.makeExecutable(temporary) }
            if let modified { try files.setModified(temporary, to: modified) }
            if sync { try file.sync() }
            try files.rename(temporary, to: path)
            if sync { try files.syncDirectory(Self.parent(of: path)) }
            return nil
        }
        if let inTheWay { throw .blockedByEntry(path: path, inTheWay) }
        self.files.gone(temporary)
        file.close()
        self.file = nil
    }

    /// Removes the temporary file.
    func abandon() async {
        self.progress.takenBack(self.offset)
        self.offset = 0
        guard let file = self.file else { return }
        self.file = nil
        self.files.gone(self.temporary)
        let (files, temporary) = (self.environment.files, self.temporary)
        await self.environment.blocking(.disk) {
            file.close()
            do throws(FileFault) { try files.remove(temporary) } catch {
                // The transfer has failed already, and reports that fault.
            }
        }
    }

    private func opened() async throws(FileClientFault) -> any File {
        if let file = self.file { return file }
        let (files, temporary) = (self.environment.files, self.temporary)
        try await Self.makeFolders(
            Self.folders(of: self.name), in: self.directory, self.environment)
        self.files.made(temporary)
        let file = try await self.blocking { () throws(FileFault) -> any File in
            try files.open(temporary, .create)
        }
        self.file = file
        return file
    }

    /// Creates the folders below `directory`, outermost first. Throws if an entry is not a folder,
    /// since a link could lead out of the directory.
    static func makeFolders(
        _ folders: [String], in directory: String, _ environment: any Environment
    ) async throws(FileClientFault) {
        let files = environment.files
        let blocked: (path: String, kind: FileKind)?
        do throws(FileFault) {
            blocked = try await environment.blocking(.disk) {
                () throws(FileFault) -> (path: String, kind: FileKind)? in
                try files.makeDirectory(directory)
                for folder in folders {
                    let path = "\(directory)/\(folder)"
                    switch try files.kind(path) {
                    case .directory: break
                    case nil: try files.makeDirectory(path)
                    case let kind?: return (path, kind)
                    }
                }
                return nil
            }
        } catch {
            throw .file(error)
        }
        if let blocked { throw .blockedByEntry(path: blocked.path, blocked.kind) }
    }

    /// The folders of `a/b/c`: `a` and `a/b`.
    static func folders(of name: String) -> [String] {
        let bytes = name.utf8
        return bytes.indices.filter { bytes[$0] == .slash }.map { String(name[..<$0]) }
    }

    static func parent(of path: String) -> String {
        path.utf8.lastIndex(of: .slash).map { String(path[..<$0]) } ?? "."
    }

    private func blocking<Value: Sendable>(
        _ work: @escaping @Sendable () throws(FileFault) -> Value
    ) async throws(FileClientFault) -> Value {
        do throws(FileFault) {
            return try await self.environment.blocking(.disk, throwing: work)
        } catch {
            throw .file(error)
        }
    }
}

/// The temporary files of a client, which an interrupted program removes.
final class PartialFiles: Sendable {
    private let state = Mutex<[String]>([])

    /// The name of a temporary file beside its target.
    static func name(digits: some StringProtocol) -> String { ".holdfast-\(digits).part" }

    static func isName(_ name: String) -> Bool {
        name.hasPrefix(".holdfast-") && name.hasSuffix(".part")
    }

    var paths: [String] { self.state.withLock { $0 } }

    func made(_ path: String) { self.state.withLock { $0.append(path) } }
    func gone(_ path: String) {
        self.state.withLock { paths in
            if let place = paths.firstIndex(of: path) { paths.remove(at: place) }
        }
    }
}
