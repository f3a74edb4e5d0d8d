import OrderedStorage
import Primitives
import Wire

/// Deletes an empty bucket. It also aborts open uploads, whose parts can't be decrypted without the
/// bucket's key.
@Wire public struct DeleteBucket: Command {
    public static let rules = CommandRules(tag: 5, scope: .dataGroups, proposer: .edge)

    @Label("_") public let name: BucketName

    public enum Outcome: UInt8, CommandOutcome {
        case bucketDeleted = 19
        case bucketNotEmpty = 20
        case noSuchBucket = 21
    }

    public var slot: Slot? { self.name.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.name) else { return .noSuchBucket }
        guard try !entry.view.hasObjects(self.name) else { return .bucketNotEmpty }
        // One command can abort only so many uploads. With more, the bucket counts as not empty.
        let maxCount = CatalogLimits.uploadsAbortedWithBucket
        let uploads = try entry.view.uploads(of: self.name, limit: maxCount + 1)
        guard uploads.count <= maxCount else { return .bucketNotEmpty }
        for upload in uploads { try entry.uploads.abort(upload) }
        if bucket.revocations.revokedCount > 0 {
            try entry.revocations.deleteRevokedURLs(of: self.name)
        }
        // The scan removes what is left of the bucket in the expiry queue.
        if bucket.settings.lifecycle != nil { try LifecycleScan.start(in: self.name, entry) }
        try EventQueue.close(of: bucket, in: entry)
        entry.delete(Tables.bucketTags[self.name])
        try entry.quotas.releaseUsage(of: bucket)
        try entry.set(Tables.buckets[self.name], to: nil)
        entry.invalidate(.bucket(self.name))
        return .bucketDeleted
    }
}
