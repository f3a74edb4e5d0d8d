import OrderedStorage
import Primitives
import Wire

/// Permanently deletes an object version or delete marker. If it was the latest, the newest
/// remaining version becomes current.
@Wire public struct DeleteVersion: Command {
    public static let rules = CommandRules(tag: 114, scope: .dataGroups, proposer: .edge)

    public let bucket: BucketName
    public let key: ObjectKey
    public let version: VersionName
    public private(set) var bypassesGovernance: Bool = false
    /// The entry to queue if only the bypass allows the deletion. See `QueuedAudit`.
    public private(set) var audit: AuditEntry?

    @Wire public enum Outcome: CommandOutcome {
        /// The version was deleted or didn't exist. `wasMarker` is true for a delete marker.
        @Tag(115) case versionDeleted(wasMarker: Bool)
        @Tag(21) case noSuchBucket
        @Tag(112) case bucketRefused(BucketRefusal)
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        let outcome = try self.delete(from: bucket, in: entry)
        // The key's latest version may have changed, and with it when a lifecycle rule applies.
        try ObjectExpiry.schedule(self.key, in: bucket, entry)
        return outcome
    }

    private func delete(from bucket: Bucket, in entry: OpenEntry) throws(StoreError) -> Outcome {
        let (key, name, objects) = (self.key, self.bucket, entry.objects)
        let current = try entry.view.head(key, in: name)
        if let current, VersionName(of: current.version) == self.version {
            entry.delete(Tables.heads[name, key.utf8])
            try objects.release(current, of: key, in: name)
            try objects.queueEvent(.delete, version: current.version, of: key, in: bucket)
            try objects.restoreLatest(of: key, in: name, olderThan: current.version)
            entry.invalidate(.object(name, key))
            return .versionDeleted(wasMarker: false)
        }
        guard let older = try entry.view.olderVersion(self.version, of: key, in: name) else {
            return .versionDeleted(wasMarker: false)
        }
        try objects.delete(older, of: key, in: name)
        try objects.queueEvent(.delete, version: older.id, of: key, in: bucket)
        guard case .deleteMarker = older else { return .versionDeleted(wasMarker: false) }
        // Without a head, the latest version was a delete marker. If it was this one, the version
        // that it hid becomes current.
        if current == nil {
            try objects.restoreLatest(of: key, in: name)
            entry.invalidate(.object(name, key))
        }
        return .versionDeleted(wasMarker: true)
    }
}
