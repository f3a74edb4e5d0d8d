import APIDocuments
import IORuntime

/// The state that the files of one `put`, `get` or `cp` share.
package struct Transfer: Sendable {
    var options = TransferOptions()
    let progress: TransferProgress
    let report: @Sendable (TransferEvent) -> Void
    let stop = TransferStop()

    /// Runs the work for one file. A failure is counted and reported, or stops the transfer if it
    /// would affect all files.
    func attempt(sizeBytes: UInt64, _ work: () async throws(FileClientError) -> Void) async {
        do { try await work() } catch { self.failed(error, sizeBytes: sizeBytes) }
    }

    func failed(_ error: FileClientError, sizeBytes: UInt64) {
        self.progress.failed(bytes: sizeBytes)
        if error.isFatal { self.stop.end(with: error) } else { self.report(.failed(error)) }
    }
}

/// A listed object, and the local file that it becomes.
package struct WantedFile: Sendable {
    let object: RemoteObject
    let remote: RemotePath
    /// The path below `directory`, which `DownloadName` must have validated.
    let name: String
    let directory: String
    /// Whether `path` is a regular file, and leads through no symbolic link. Only then can it be
    /// unchanged. `FolderDownload.examine` sets it.
    var hasLocalFile = false

    var isLink: Bool { self.object.file?.isLink == true }
    var path: String { "\(self.directory)/\(self.name)" }

    /// Returns what is at `path`, or `nil` if there is nothing or a folder above it is a link.
    func localKind(_ files: any FileSystem) throws(FileError) -> FileKind? {
        for folder in PartialDownload.folders(of: self.name) {
            guard try files.kind("\(self.directory)/\(folder)") == .directory else { return nil }
        }
        return try files.kind(self.path)
    }
}
