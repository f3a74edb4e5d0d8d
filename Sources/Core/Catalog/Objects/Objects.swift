import OrderedStorage
import Primitives
import Wire

/// Updates object versions; see `ObjectVersion`.
struct Objects {
    let entry: OpenEntry

    /// Returns whether the quota allows replacing `current` with a new version.
    ///
    /// - Parameter heldBytes: The bytes that the version's upload already counts against the quota.
    func hasQuota(
        for sizeBytes: UInt64, replacing current: ObjectHead?, in bucket: Bucket,
        heldBytes: UInt64 = 0
    ) throws(StoreError) -> Bool {
        let released = current.map { Self.isKept($0, in: bucket) ? 0 : $0.size } ?? 0
        let growth =
            Int64(clamping: sizeBytes)
            - Int64(clamping: released.adding(Int64(clamping: heldBytes)))
        return try self.entry.quotas.hasQuota(for: growth, in: bucket)
    }

    private static func isKept(_ replaced: ObjectHead, in bucket: Bucket) -> Bool {
        bucket.versioning == .enabled || replaced.version.isNumbered
    }

    /// Releases a deleted version's data and quota.
    func release(_ head: ObjectHead, of key: ObjectKey, in bucket: BucketName) throws(StoreError) {
        try self.entry.manifests.releaseManifest(of: head, in: bucket)
        try self.entry.quotas.addUsage(
            -Int64(clamping: head.size), items: -Int64(head.attributes.weight(with: key)),
            to: bucket)
    }

    /// Stores a new version as the object's current one.
    func makeCurrent(_ head: ObjectHead, of key: ObjectKey, in bucket: BucketName)
        throws(StoreError)
    {
        try self.entry.quotas.addUsage(
            Int64(clamping: head.size), items: Int64(head.attributes.weight(with: key)), to: bucket)
        self.entry.put(Tables.heads[bucket, key.utf8], head)
        self.entry.invalidate(.object(bucket, key))
    }

    /// Retires the current version before a new version or delete marker replaces it. It is kept as
    /// noncurrent if it is numbered or versioning is enabled, and released otherwise. While
    /// versioning is suspended, this also deletes the noncurrent `null` version, whose name the new
    /// version takes.
    func supersede(
        _ current: ObjectHead?, of key: ObjectKey, in bucket: Bucket
    ) throws(StoreError) {
        if let current {
            if Self.isKept(current, in: bucket) {
                self.keep(.object(current), of: key, in: bucket.name)
            } else {
                try self.release(current, of: key, in: bucket.name)
            }
        }
        guard bucket.versioning == .suspended,
            let null = try self.entry.view.olderVersion(.null, of: key, in: bucket.name)
        else { return }
        try self.delete(null, of: key, in: bucket.name)
    }

    /// Stores a noncurrent version.
    func keep(_ version: ObjectVersion, of key: ObjectKey, in bucket: BucketName) {
        self.entry.put(Tables.versions[bucket, key.utf8, version.id.place], version)
        guard !version.id.isNumbered else { return }
        self.entry.put(Tables.nullVersions[bucket, key.utf8], StoredCount(version.id.position))
    }

    /// Deletes a noncurrent version's rows without releasing its manifest.
    private func deleteRows(of version: VersionID, of key: ObjectKey, in bucket: BucketName) {
        self.entry.delete(Tables.versions[bucket, key.utf8, version.place])
        guard !version.isNumbered else { return }
        self.entry.delete(Tables.nullVersions[bucket, key.utf8])
    }

    /// Deletes a noncurrent version and releases its data.
    func delete(
        _ version: ObjectVersion, of key: ObjectKey, in bucket: BucketName
    ) throws(StoreError) {
        self.deleteRows(of: version.id, of: key, in: bucket)
        if case .object(let head) = version {
            try self.release(head, of: key, in: bucket)
        } else {
            try self.entry.quotas.addUsage(0, items: -1, to: bucket)
        }
    }

    /// Makes the newest remaining version current, unless it is a delete marker. Call it after
    /// deleting an object's latest version.
    func restoreLatest(
        of key: ObjectKey, in bucket: BucketName, olderThan deleted: VersionID? = nil
    ) throws(StoreError) {
        let latest = try self.entry.view.latestOlderVersion(of: key, in: bucket, olderThan: deleted)
        guard case .object(let head) = latest else { return }
        self.deleteRows(of: head.version, of: key, in: bucket)
        self.entry.put(Tables.heads[bucket, key.utf8], head)
    }
}
