import IORuntime
import Primitives

extension FileClient {
    /// Makes a directory an exact copy of a bucket, including folders and modification times.
    /// Downloads only files whose content differs.
    ///
    /// Files that are no longer in the bucket are first moved to `former`. Failures of single files
    /// are reported as in `get`.
    ///
    /// - Parameter former: A scratch directory on the same file system.
    /// - Returns: The paths for the caller to delete once the copy is complete and durable.
    package func mirror(
        _ bucket: RemotePath, into directory: String, former: String, progress: TransferProgress,
        report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) -> [String] {
        try await PartialDownload.createFolders([], in: directory, self.environment)
        // Use a fresh subdirectory, since earlier runs may have left the same paths.
        let aside = "\(former)/\(Hex.encode(self.environment.randomBytes(4)))"
        var extraneousFiles = ExtraneousFiles(self, of: bucket, in: directory, aside: aside)
        try await extraneousFiles.moveAside()

        var options = TransferOptions()
        options.skipsUnchanged = true
        options.keepsTimes = true
        let chosen = options
        try await self.forEachObject(at: bucket, .all, progress, report: report) {
            object async throws(FileClientError) in
            do throws(FileClientError) {
                let wasTransferred = try await self.get(
                    object, askedFor: bucket, into: directory, chosen, progress)
                if object.isFolder {
                    progress.excluded(bytes: 0)
                } else if wasTransferred {
                    progress.finished()
                }
            } catch {
                guard error.meansDeleted else { throw error }
                progress.excluded(bytes: object.sizeBytes)
            }
        }
        return extraneousFiles.partialFiles + [former]
    }
}

extension RemoteObject {
    /// Whether the object is a folder marker.
    fileprivate var isFolder: Bool { self.key.utf8.last == .slash }
}

extension FileClientError {
    /// Whether the object was deleted after it was listed.
    fileprivate var meansDeleted: Bool {
        if case .refused(let refusal, _) = self { return refusal.code == "NoSuchKey" }
        if case .noSuchObject = self { return true }
        return false
    }
}
