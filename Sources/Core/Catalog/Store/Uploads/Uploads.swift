import OrderedStorage
import Primitives

/// Updates the rows of uploads. Part rows belong to the object's future manifest instead.
struct Uploads {
    let entry: OpenEntry

    /// Creates an upload's rows, except for its listing entry.
    ///
    /// - Parameter reservedBytes: The bytes to count against the quota before any part arrives.
    func open(_ upload: Upload, in bucket: BucketName, reservedBytes: UInt64 = 0) throws(StoreError)
    {
        let now = self.entry.now
        self.entry.put(Tables.uploads[bucket, upload.id], upload)
        let progress = UploadProgress(revision: 0, touched: now, heldBytes: reservedBytes)
        try self.entry.add(Tables.uploadProgress[bucket, upload.id], progress)
        try self.entry.quotas.addUsage(
            Int64(clamping: reservedBytes), items: upload.weight, paidBy: upload.payer, to: bucket)
    }

    /// Aborts an upload and queues its parts, if it has any, for the sweep.
    func abort(_ name: UploadName) throws(StoreError) {
        let isEmpty = try self.entry.view.progress(of: name)?.revision == 0
        try self.deleteRows(of: name)
        try self.discardFileUpload(name)
        // Nothing would pay for the row in the queue, since opening and aborting cost nothing.
        if isEmpty { return }
        self.entry.manifests.queueForSweep(.all, of: name.id.manifest, in: name.bucket)
    }

    /// Deletes an upload's rows, except for its parts, and releases its quota. Missing rows are
    /// ignored: they must not crash the leader.
    func deleteRows(of name: UploadName) throws(StoreError) {
        let held = try self.entry.view.heldBytes(of: name)
        let upload = try self.entry.view.upload(name)
        try self.entry.quotas.addUsage(
            -Int64(clamping: held), items: -(upload?.weight ?? 0), paidBy: upload?.payer,
            to: name.bucket)
        self.entry.delete(Tables.uploads[name.bucket, name.id])
        try self.entry.set(Tables.uploadProgress[name.bucket, name.id], to: nil)
        if let upload, !upload.isImplicit {
            self.entry.delete(Tables.listedUploads[name.bucket, upload.key.utf8, name.id])
        }
    }

    /// Records the arrival of a part, at most once per `CatalogLimits.uploadTouchInterval`.
    func touch(_ name: UploadName, _ progress: inout UploadProgress) {
        let now = self.entry.now
        if .zero..<CatalogLimits.uploadTouchInterval ~= now - progress.touched { return }
        self.entry.delete(Tables.uploadsByAge[progress.touched, name.bucket, name.id])
        progress.touched = now
        self.entry.put(Tables.uploadsByAge[now, name.bucket, name.id])
    }

    /// Stores the result of a completed upload, for a client that missed the response.
    func recordCompletion(
        _ head: ObjectHead, of upload: Upload, in name: UploadName
    ) throws(StoreError) {
        let now = self.entry.now
        let completed = CompletedUpload(
            key: upload.key, version: head.version, completed: now, size: head.size,
            etag: head.etag, sha256: head.sha256, checksums: head.checksums)
        try self.entry.add(Tables.completedUploads[name.bucket, name.id], completed)
    }
}
