import OrderedStorage
import Primitives

extension DriveTree {
    /// Makes an unfinished upload hold at least the bytes of its `ChunkIDs` and `deferredFolders`,
    /// whoever sends it. Otherwise 10,000 chunks of one byte would store 320 KB and hold 10 KB.
    ///
    /// The upload's auxiliary item pays for a small description, and a larger one isn't added to
    /// the file's size, so a file that exactly fills the quota still fits. The amount is stored as
    /// `heldBytes`, so a leader of any release refunds it.
    ///
    /// - Throws: `StoreError.aborted`, which rolls the command back, if the quota is exceeded.
    func holdDescription(of upload: FileUpload) throws(StoreError) {
        let hasIDs = upload.plan.namesChunks && !ChunkIDs.pages(of: upload).isEmpty
        let bytes = upload.deferredFolders.reduce(hasIDs ? 32 * upload.plan.chunkCount : 0) {
            $0 + $1.description.utf8.count
        }
        let (entry, key) = (self.entry, Tables.uploadProgress[self.name, upload.id])
        guard ItemQuota.weight(metadataBytes: bytes) > 1, var progress = try entry.view.get(key),
            progress.heldBytes < bytes, let bucket = try entry.anyBucket(self.name)
        else { return }
        let growth = Int64(bytes) - Int64(progress.heldBytes)
        let replaced = upload.isNewItem ? nil : upload.item
        guard try entry.quotas.hasQuota(for: growth, in: bucket, replacing: replaced) else {
            throw self.abort(.quotaExceeded)
        }
        try entry.quotas.addUsage(growth, to: self.name)
        progress.heldBytes = UInt64(bytes)
        entry.put(key, progress)
    }
}
