import OrderedStorage
import Primitives

extension FileUpload {
    /// Makes an unfinished upload hold at least the bytes of its `ChunkIDs` and `deferredFolders`,
    /// whoever sends it. Otherwise 10,000 parts of one byte would store 320 KB and hold 10 KB.
    ///
    /// The upload's auxiliary item pays for a small description, and a larger one isn't added to
    /// the file's size, so a file that exactly fills the quota still fits. The amount is stored as
    /// `heldBytes`, so a leader of any release refunds it.
    ///
    /// - Throws: `StoreError.aborted`, which rolls the command back, if the quota is exceeded.
    func holdDescription(in tree: DriveTree) throws(StoreError) {
        let hasIDs = self.plan.namesParts && !ChunkIDs.pages(of: self).isEmpty
        let bytes = self.deferredFolders.reduce(hasIDs ? 32 * self.plan.partCount : 0) {
            $0 + $1.description.utf8.count
        }
        let (entry, key) = (tree.entry, Tables.uploadProgress[tree.name, self.id])
        guard ItemWeight.of(metadataBytes: bytes) > 1, var progress = try entry.view.get(key),
            progress.heldBytes < bytes, let bucket = try entry.anyBucket(tree.name)
        else { return }
        let growth = Int64(bytes) - Int64(progress.heldBytes)
        let replaced = self.isNewItem ? nil : self.item
        guard try entry.quotas.hasQuota(for: growth, in: bucket, replacing: replaced) else {
            throw tree.abort(.quotaExceeded)
        }
        try entry.quotas.addUsage(growth, to: tree.name)
        progress.heldBytes = UInt64(bytes)
        entry.put(key, progress)
    }
}
