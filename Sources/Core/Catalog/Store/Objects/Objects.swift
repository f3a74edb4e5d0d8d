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

    /// Releases a deleted version's data and quota. Every removal of a version passes through here.
    ///
    /// - Throws: `StoreError.aborted`, which rolls the command back, if the version is locked.
    func release(_ head: ObjectHead, of key: ObjectKey, in bucket: BucketName) throws(StoreError) {
        let controls = head.attributes.controls
        if controls.isLocked(by: self.entry.clock) {
            guard let deletion = self.entry.command as? DeleteVersion, deletion.bypassesGovernance,
                !controls.isLocked(by: self.entry.clock, bypassesGovernance: true)
            else {
                throw self.entry.abort(
                    with: CommandResult(DeleteVersion.Outcome.bucketRefused(.versionLocked)))
            }
            if let event = deletion.audit, let row = try self.entry.bucket(bucket) {
                try self.entry.auditQueue.add([event], about: row)
            }
        }
        try self.entry.manifests.releaseManifest(of: head, in: bucket)
        try self.forgetCompletion(of: head, in: bucket)
        try self.entry.quotas.addUsage(
            -Int64(clamping: head.size), items: -Int64(head.attributes.weight(with: key)),
            to: bucket)
    }

    /// Deletes the result of the upload that stored a version, if the owner has a quota. Only the
    /// version pays for that row, so each upload to the same key would leave another for a day.
    private func forgetCompletion(of head: ObjectHead, in name: BucketName) throws(StoreError) {
        guard !head.isInline, let owner = try self.entry.bucket(name)?.owner else { return }
        let key = Tables.completedUploads[name, UploadID(rawValue: head.manifest.rawValue)]
        guard try self.entry.view.get(key)?.version == head.version,
            try self.entry.view.usage(of: name, ownedBy: owner).maxItems != .max
        else { return }
        try self.entry.set(key, to: nil)
    }

    /// Stores a new version as the object's current one, by default with the bucket's retention.
    func makeCurrent(_ new: ObjectHead, of key: ObjectKey, in bucket: Bucket) throws(StoreError) {
        var (head, now) = (new, self.entry.now)
        let rule = bucket.settings.objectLock?.defaultRetention
        if let asked = new.attributes.controls.retention {
            head.attributes.controls.retention?.since = min(asked.since, now)
            // Otherwise an upload that is completed days later would undercut the default.
            if let rule, asked.mode == rule.mode, asked.period >= rule.period {
                head.attributes.controls.retention?.until = max(asked.until, now + rule.period)
            }
        } else if let rule {
            head.attributes.controls.retention = ObjectRetention(
                rule.mode, since: now, until: now + rule.period)
        }
        if let refusal = head.attributes.controls.refusal(by: bucket.settings) {
            throw self.entry.abort(with: CommandResult(PutObject.Outcome.bucketRefused(refusal)))
        }
        try self.entry.quotas.addUsage(
            Int64(clamping: head.size), items: Int64(head.attributes.weight(with: key)),
            to: bucket.name)
        self.entry.put(Tables.heads[bucket.name, key.utf8], head)
        self.entry.invalidate(.object(bucket.name, key))
        try ObjectExpiry.schedule(key, in: bucket, self.entry)
    }

    /// Deletes the current version, if any, and returns the delete marker that replaces it, if any.
    func deleteCurrent(_ current: ObjectHead?, of key: ObjectKey, in bucket: Bucket)
        throws(StoreError) -> VersionID?
    {
        if current != nil {
            self.entry.delete(Tables.heads[bucket.name, key.utf8])
            self.entry.invalidate(.object(bucket.name, key))
        }
        try self.supersede(current, of: key, in: bucket)
        guard bucket.versioning != .never else { return nil }
        // Amazon S3 writes a delete marker even if there was no object. Deleting is never refused,
        // so a full bucket omits such a marker.
        let usage = try self.entry.view.usage(of: bucket.name, ownedBy: bucket.owner)
        if current == nil, usage.items >= usage.maxItems {
            // With versioning suspended, the marker that hid an old version may just have gone.
            guard case .object = try self.entry.view.latestOlderVersion(of: key, in: bucket.name)
            else { return nil }
        }
        try self.entry.quotas.addUsage(0, items: 1, to: bucket.name, mayExceed: true)
        let marker = self.entry.version(in: bucket)
        self.keep(.deleteMarker(marker, at: self.entry.now), of: key, in: bucket.name)
        return marker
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
