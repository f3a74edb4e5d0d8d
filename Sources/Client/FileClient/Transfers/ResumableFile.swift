import Cryptography
import IORuntime
import Primitives

/// The locked temporary file of a download that a later run can resume. It is next to the target.
struct ResumableFile: Sendable {
    let file: any File
    /// The path of the target.
    var target: String { self.finalizer.path }
    private let finalizer: PartialDownload.Finalizer
    private let environment: any Environment

    /// Opens the file from an earlier run, or creates it and its folders. The caller closes `file`.
    ///
    /// - Parameter name: The path below `directory`, which `DownloadName` must have validated.
    /// - Throws: `.busy` if another process has the file, `.blockedByEntry` or `.file`.
    init(
        _ name: String, in directory: String, _ flags: FileFlags, _ environment: any Environment
    ) async throws(FileClientError) {
        let folders = PartialDownload.folders(of: name)
        try await PartialDownload.createFolders(folders, in: directory, environment)
        // The name is deterministic, so that the next run finds the file.
        let digits = Hex.encode(SHA256.hash(Array(name.utf8))).prefix(16)
        let folder = folders.last.map { "\(directory)/\($0)" } ?? directory
        let (files, path) = (environment.files, "\(folder)/\(PartialFiles.name(digits: digits))")
        let target = "\(directory)/\(name)"
        let finalizer = PartialDownload.Finalizer(
            files: files, temporary: path, path: target, flags: flags, modified: nil)
        let opened = try await environment.onDisk {
            () throws(FileError) -> Result<any File, FileClientError> in
            if let kind = try files.kind(path), kind != .file {
                return .failure(.blockedByEntry(path: path, kind))
            }
            // The file closes when its last reference is released.
            let file = try finalizer.open(.openOrCreate)
            guard try file.tryLock() else {
                file.close()
                return .failure(.busy(path: target))
            }
            return .success(file)
        }
        self.file = try opened.get()
        self.finalizer = finalizer
        self.environment = environment
    }

    /// Renames the file into place. With `sync`, it survives a power failure once this returns.
    func finish(sizeBytes: UInt64, sync: Bool) async throws(FileClientError) {
        try await self.environment.blocking(.disk) { () throws(FileClientError) in
            try self.finalizer.finish(self.file, sizeBytes: sizeBytes, sync: sync)
        }
    }

    func remove() async throws(FileClientError) {
        let files = self.environment.files
        try await self.environment.onDisk { () throws(FileError) in
            try files.remove(self.finalizer.temporary)
        }
    }
}
