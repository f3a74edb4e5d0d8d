import OrderedStorage
import Primitives
import Wire

/// Sets how much of its owner's quota a bucket may use. See `BucketUsage`.
///
/// For a deleted bucket, a `nil` limit removes the usage row.
@Wire public struct SetBucketLimit: Command {
    public static let rules = CommandRules(
        tag: 235, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    @Label("_") public let limitBytes: UInt64?
    @Label("of") public let bucket: BucketName
    @Label("ownedBy") public let owner: OwnerID
    public private(set) var maxItems: UInt64 = .max

    public enum Outcome: UInt8, CommandOutcome {
        case bucketLimitSet = 235
        case noSuchBucket = 21
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.bucket(self.bucket)?.owner == self.owner else {
            if self.limitBytes == nil {
                entry.quotas.deleteUsage(of: self.bucket, ownedBy: self.owner)
            }
            return .noSuchBucket
        }
        var usage = try entry.view.usage(of: self.bucket, ownedBy: self.owner)
        // The bucket may have got object lock since the leader read its usage.
        guard usage.epoch == 0 else { return .bucketLimitSet }
        (usage.limitBytes, usage.maxItems) = (self.limitBytes, self.maxItems)
        entry.quotas.set(usage)
        return .bucketLimitSet
    }
}
