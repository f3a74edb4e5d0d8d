import OrderedStorage
import Primitives
import Wire

/// Transfers a bucket to another owner, or deletes it with all its contents in the background.
///
/// All access that the former owner has granted ends. Locks and lifecycle rules stay.
@Wire public struct TransferBucket: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 246, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let bucket: BucketName
    @Label("from") public let owner: UserName
    /// The new owner, or `nil` to delete the bucket.
    @Label("to") public let newOwner: UserName?

    public enum Outcome: UInt8, CommandOutcome {
        case bucketTransferred = 246
        /// The bucket wasn't deleted, because it has object lock and versions.
        case bucketNotEmpty = 20
        /// The bucket doesn't exist or has a different owner.
        case noSuchBucket = 21
    }

    public var slot: Slot? { self.bucket.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let (name, newOwner) = (self.bucket, (self.newOwner ?? .system).owner)
        guard let old = try entry.bucket(name) else { return .noSuchBucket }
        // A retry finds the transfer done. The next check would answer it with `noSuchBucket`.
        if old.owner == newOwner { return .bucketTransferred }
        guard old.owner == self.owner.owner else { return .noSuchBucket }

        var bucket = old.with(\.owner, newOwner)
        bucket.settings = BucketSettings(publicAccessBlock: .all, ownership: old.settings.ownership)
        if self.newOwner != nil {
            bucket.settings.lifecycle = old.settings.lifecycle
            bucket.settings.objectLock = old.settings.objectLock
        } else if old.settings.objectLock != nil, try entry.view.hasObjects(name) {
            return .bucketNotEmpty
        } else {
            // A bucket may have more objects than one command can delete. So it passes to the
            // system user, and this scan deletes it in steps.
            let scan = LifecycleScan(queued: entry.now, purged: old.version)
            try entry.set(Tables.lifecycleScans[name], to: scan)
        }
        try entry.set(Tables.buckets[name], to: bucket)
        entry.invalidate(.bucket(name))
        // A signed URL acts as the bucket's owner, so the former owner's URLs would keep working.
        _ = try RaiseURLEpoch(of: name).apply(to: entry)

        // Usage rows are keyed by bucket and owner, so the totals move to a new row. The bucket has
        // reserved nothing of the new owner's quota, so its reservations start over.
        let before = try entry.view.usage(of: name, ownedBy: old.owner)
        var usage = BucketUsage(bucket: name, owner: newOwner)
        (usage.balance, usage.items) = (before.balance, before.items)
        if before.epoch > 0 { usage.beginEpoch(at: entry.version) }
        entry.quotas.set(usage)
        try entry.quotas.releaseUsage(of: old)
        return .bucketTransferred
    }
}
