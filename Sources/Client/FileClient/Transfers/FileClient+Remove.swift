import Primitives

extension FileClient {
    /// As many as a path in a drive has folders, at least.
    private static let maxPasses = 256

    /// Removes the object with the key `path.key` and all objects in the folder of that name. For a
    /// bucket alone, removes all its objects and then the bucket.
    ///
    /// Reports and counts an object that cannot be removed, and continues with the others. Then the
    /// bucket stays.
    ///
    /// A user who is signed in moves a folder of a drive to the trash as one item, and can
    /// restore it as one.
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
        let remove: @Sendable (ArraySlice<ObjectToRemove>) async -> Void = { keys in
            do throws(FileClientError) {
                let left = try await self.objects.remove(keys, in: path.bucket)
                for failure in left {
                    progress.failed(bytes: 0)
                    report(.failed(failure))
                }
                for _ in 0..<(keys.count - left.count) { progress.finished() }
            } catch {
                for _ in keys { progress.failed(bytes: 0) }
                if error.befallsAll { stop.end(with: error) } else { report(.failed(error)) }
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
                await self.inParallel(ObjectClient.removals(keys), until: stop, remove)
                if let failure = stop.error { throw failure }
            } while token != nil
            // In a drive, the folder above an empty folder is empty now, and has a key as well.
            guard hasFolders, progress.counts.filesFailed == failedBefore else { break }
        }
        if path.isBucket, progress.counts.filesFailed == failedBefore {
            try await self.objects.remove(path)
        }
    }

    /// Returns false if the path is not one of a drive.
    private func removeItem(
        at path: RemotePath, of drives: DriveClient, progress: TransferProgress
    ) async throws(FileClientError) -> Bool {
        do throws(FileClientError) {
            guard let file = try await drives.find(path.description) else { return false }
            // A folder without files is something, too.
            let count = max(1, file.fileCount)
            progress.found(files: count, bytes: 0)
            progress.foundAll()
            try await drives.delete(file)
            progress.finished(files: count)
        } catch .refused(let refusal, _) where refusal.code == "no-such-file" {
            // As in buckets, it need not be there.
            progress.foundAll()
        }
        return true
    }
}
