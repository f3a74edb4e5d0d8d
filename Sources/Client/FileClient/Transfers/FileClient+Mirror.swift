import IORuntime
import Primitives

extension FileClient {
    /// Makes a directory a copy of a whole bucket: with the same files, folders and modification times, and nothing else.
    /// Fetches only files whose content differs from what is there.
    ///
    /// First moves what the bucket no longer has to `former`. Reports failures of single files as `get` does. Returns
    /// what the caller deletes when the copy is complete and durable.
    ///
    /// - Parameter former: a directory of the caller's on the same file system.
    package func mirror(
        _ bucket: RemotePath, into directory: String, former: String, progress: TransferProgress,
        report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) -> [String] {
        try await PartialDownload.makeFolders([], in: directory, self.environment)
        // Earlier runs may have left the same paths there.
        let aside = "\(former)/\(Hex.encode(self.environment.randomBytes(4)))"
        var formerFiles = FormerFiles(self, of: bucket, in: directory, aside: aside)
        try await formerFiles.moveAside()

        var options = TransferOptions()
        options.skipsSame = true
        options.keepsTimes = true
        let chosen = options
        try await self.forEachObject(at: bucket, .all, progress, report: report) {
            object async throws(FileClientError) in
            do throws(FileClientError) {
                let isBrought = try await self.get(
                    object, askedFor: bucket, into: directory, chosen, progress)
                if object.isFolder {
                    progress.leftOut(bytes: 0)
                } else if isBrought {
                    progress.finished()
                }
            } catch {
                guard error.meansDeleted else { throw error }
                progress.leftOut(bytes: object.sizeBytes)
            }
        }
        return formerFiles.partialFiles + [former]
    }
}

extension ListedObject {
    /// Whether it marks an empty folder.
    fileprivate var isFolder: Bool { self.key.utf8.last == .slash }
}

extension FileClientError {
    /// Whether the object has been deleted since it was listed.
    fileprivate var meansDeleted: Bool {
        if case .refused(let refusal, _) = self { return refusal.code == "NoSuchKey" }
        if case .nothingThere = self { return true }
        return false
    }
}
