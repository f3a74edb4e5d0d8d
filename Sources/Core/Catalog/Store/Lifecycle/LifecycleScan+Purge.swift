import OrderedStorage
import Primitives
import Wire

extension LifecycleScan {
    private static let versionsPerStep = 64

    /// Deletes the next keys of a bucket that is being deleted, and at last the bucket itself.
    ///
    /// - Returns: The scan's next state, or `nil` if it is finished.
    func purge(_ keys: [ObjectKey], in bucket: BucketName, _ entry: OpenEntry) throws(StoreError)
        -> LifecycleScan?
    {
        var scan = LifecycleScan(queued: entry.now, purged: self.purged)
        guard !keys.isEmpty else {
            // A write that was under way may have arrived behind the scan.
            return try DeleteBucket(bucket).apply(to: entry) == .bucketNotEmpty ? scan : nil
        }
        scan.last = self.last
        for key in keys {
            guard try Self.purge(key, in: bucket, entry) else { break }
            scan.last = key
            guard entry.hasSpareRows else { break }
        }
        return scan
    }

    /// Deletes some of a key's versions and uploads, and returns whether that was all.
    private static func purge(_ key: ObjectKey, in bucket: BucketName, _ entry: OpenEntry)
        throws(StoreError) -> Bool
    {
        let rows = Tables.versions.prefix(bucket, key.utf8)
        let versions = try entry.view.values(rows, limit: Self.versionsPerStep)
        for version in versions {
            try entry.objects.delete(version, of: key, in: bucket)
            guard entry.hasSpareRows else { return false }
        }
        guard versions.count < Self.versionsPerStep else { return false }
        if let head = try entry.view.head(key, in: bucket) {
            try entry.objects.release(head, of: key, in: bucket)
            entry.delete(Tables.heads[bucket, key.utf8])
            entry.invalidate(.object(bucket, key))
        }
        try entry.set(Tables.objectExpiries[bucket, key.utf8], to: nil)
        // Each call aborts one upload. The second is read only to learn whether any remain.
        let uploads = try entry.view.values(Tables.listedUploads.prefix(bucket, key.utf8), limit: 2)
        if let first = uploads.first {
            try entry.uploads.abort(UploadName(bucket: bucket, id: first.id))
        }
        return uploads.count < 2
    }
}
