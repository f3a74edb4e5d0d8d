internal import OrderedStorage
internal import Primitives
internal import Wire

/// The versions of objects: see `ObjectVersion`.
struct Objects {
    let entry: OpenEntry

    /// Whether the quota allows a new version in place of `current`.
    ///
    /// - Parameter heldBytes: What the version's upload counts against the quota already.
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

    /// Releases the bytes and the quota of a version that is deleted.
    func release(_ head: ObjectHead, in bucket: BucketName) throws(StoreError) {
        try self.entry.manifests.releaseManifest(of: head, in: bucket)
        try self.entry.quotas.addUsage(-Int64(clamping: head.size), to: bucket)
    }

    /// Makes a new version the current one of its key.
    func makeCurrent(_ head: ObjectHead, of key: ObjectKey, in bucket: BucketName)
        throws(StoreError)
    {
        try self.entry.quotas.addUsage(Int64(clamping: head.size), to: bucket)
        self.entry.put(CatalogFamilies.heads, CatalogKeys.head(key, in: bucket), head.row)
        self.entry.invalidate(.object(bucket, key))
    }

    /// Must be called before a key gets another current version or a delete marker. Keeps the
    /// current version as an older one if versioning is enabled, or if the version has a number.
    /// Otherwise releases its manifest. While versioning is suspended, also deletes the older
    /// `null` version, because the next version takes that name.
    func supersede(
        _ current: ObjectHead?, of key: ObjectKey, in bucket: Bucket
    ) throws(StoreError) {
        if let current {
            if Self.isKept(current, in: bucket) {
                self.keep(.object(current), of: key, in: bucket.name)
            } else {
                try self.release(current, in: bucket.name)
            }
        }
        guard bucket.versioning == .suspended,
            let null = try self.entry.view.olderVersion(.null, of: key, in: bucket.name)
        else { return }
        try self.delete(null, of: key, in: bucket.name)
    }

    /// Writes the rows of a version that is not current.
    func keep(_ version: ObjectVersion, of key: ObjectKey, in bucket: BucketName) {
        self.entry.put(
            CatalogFamilies.rows, CatalogKeys.version(version.id, of: key.utf8, in: bucket),
            version.encoded)
        guard !version.id.isNumbered else { return }
        self.entry.put(
            CatalogFamilies.rows, CatalogKeys.nullVersion(of: key.utf8, in: bucket),
            Counter(version.id.rawValue).row)
    }

    /// Deletes the rows of a version that is not current. Doesn't release its manifest.
    private func deleteRows(of version: VersionID, of key: ObjectKey, in bucket: BucketName) {
        self.entry.delete(
            CatalogFamilies.rows, CatalogKeys.version(version, of: key.utf8, in: bucket))
        guard !version.isNumbered else { return }
        self.entry.delete(
            CatalogFamilies.rows, CatalogKeys.nullVersion(of: key.utf8, in: bucket))
    }

    /// Deletes a version that is not current, and releases its bytes.
    func delete(
        _ version: ObjectVersion, of key: ObjectKey, in bucket: BucketName
    ) throws(StoreError) {
        self.deleteRows(of: version.id, of: key, in: bucket)
        if case .object(let head) = version {
            try self.release(head, in: bucket)
        }
    }

    /// Must be called after the latest version of a key was deleted. Makes the latest remaining
    /// version current, unless it is a delete marker.
    func restoreLatest(
        of key: ObjectKey, in bucket: BucketName, behind gone: VersionID? = nil
    ) throws(StoreError) {
        let latest = try self.entry.view.latestOlderVersion(of: key, in: bucket, behind: gone)
        guard case .object(let head) = latest else { return }
        self.deleteRows(of: head.version, of: key, in: bucket)
        self.entry.put(CatalogFamilies.heads, CatalogKeys.head(key, in: bucket), head.row)
    }
}
