import IORuntime
import Primitives

extension Environment {
    /// Runs blocking file operations on the disk threads.
    ///
    /// - Throws: `.file` with the error that `work` threw.
    func onDisk<Value: Sendable>(
        _ work: @escaping @Sendable () throws(FileError) -> Value
    ) async throws(FileClientError) -> Value {
        do { return try await self.blocking(.disk, throwing: work) } catch {
            throw .file(error)
        }
    }

    /// Returns the status of a local file, or `nil` if it doesn't exist.
    func status(of path: String) async throws(FileClientError) -> FileStatus? {
        try await self.onDisk { () throws(FileError) in try self.files.status(path) }
    }

    /// Creates a file that disappears when it is closed, even by a crash.
    func unnamedFile(in directory: String) async throws(FileClientError) -> any File {
        let (files, path) = (self.files, "\(directory)/buffer-\(self.randomNumber())")
        return try await self.onDisk { () throws(FileError) -> any File in
            try files.makeDirectory(directory)
            let file = try files.open(path, .create)
            try files.remove(path)
            return file
        }
    }

    /// Gives a local file a modification time, unless that is `nil`.
    func setModified(_ path: String, to time: Timestamp?) async throws(FileClientError) {
        guard let time, try await self.status(of: path)?.modified != time else { return }
        try await self.onDisk { () throws(FileError) in try self.files.setModified(path, to: time) }
    }

    /// Throws `.changedWhileSent` if the file's size or modification time differs from `before`.
    func checkUnchanged(_ path: String, since before: FileStatus) async throws(FileClientError) {
        let now = try await self.status(of: path)
        guard now?.sizeBytes == before.sizeBytes, now?.modified == before.modified else {
            throw .changedWhileSent(path: path)
        }
    }
}
