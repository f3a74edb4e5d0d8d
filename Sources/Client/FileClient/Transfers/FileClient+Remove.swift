import APIDocuments
import Primitives

extension FileClient {
    /// At least the maximum folder depth of a drive.
    private static let maxPasses = 256

    /// Removes the object `path.key` and every object in the folder of that name. If `path` is a
    /// bucket, also removes the bucket.
    ///
    /// A failure of one object is reported and counted, and the others continue. The bucket is then
    /// kept.
    ///
    /// With a session, a drive folder moves to the trash as one item, and can be restored as
    /// one.
    package func removeFolder(
        _ path: RemotePath, progress: TransferProgress,
        report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) {
        if let drives = self.drives,
            try await self.removeItem(at: path, of: drives, progress: progress)
        {
            return
        }
        let stop = TransferStop()
        let failedBefore = progress.counts.filesFailed
        let remove: @Sendable ([ObjectToRemove]) async -> Void = { keys in
            do throws(FileClientError) {
                try await self.objects.remove(
                    keys, in: path.bucket, progress: progress, report: report)
            } catch {
                for _ in keys { progress.failed(bytes: 0) }
                if error.isFatal { stop.end(with: error) } else { report(.failed(error)) }
            }
        }
        if !path.isBucket, !path.isFolder, try await self.objects.head(path) != nil {
            progress.found(files: 1, bytes: 0)
            await remove([ObjectToRemove(key: path.key)])
        }
        for pass in 0..<Self.maxPasses {
            var hasFolders = false
            var token: String?
            repeat {
                let page = try await self.objects.list(
                    path.with(key: path.folderPrefix), after: token)
                token = page.next
                progress.found(files: page.objects.count, bytes: 0)
                if token == nil, pass == 0 { progress.foundAll() }
                let keys = page.objects.map { ObjectToRemove(key: $0.key) }
                hasFolders = hasFolders || keys.contains { $0.key.utf8.last == .slash }
                await self.inParallel(
                    keys.batches(of: ObjectClient.keysPerRequest), until: stop, remove)
                if let failure = stop.error { throw failure }
            } while token != nil
            // In a drive, removing an empty folder may leave its parent empty, which then has a key
            // too.
            guard hasFolders, progress.counts.filesFailed == failedBefore else { break }
        }
        if path.isBucket, progress.counts.filesFailed == failedBefore {
            try await self.objects.remove(path)
        }
    }

    /// Moves a drive item to the trash. Returns `false` if the path is not in a drive.
    private func removeItem(
        at path: RemotePath, of drives: DriveClient, progress: TransferProgress
    ) async throws(FileClientError) -> Bool {
        do throws(FileClientError) {
            guard let file = try await drives.find(path.description) else { return false }
            let count = file.isFolder ? 1 + file.folderCount + file.fileCount : 1
            progress.found(files: count, bytes: 0)
            progress.foundAll()
            try await drives.delete(file)
            progress.finished(files: count)
        } catch .refused(let refusal, _) where refusal.code == "no-such-file" {
            // As in buckets, a missing path is not an error.
            progress.foundAll()
        }
        return true
    }
}
