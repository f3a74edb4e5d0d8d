import OrderedStorage
import Primitives
import Wire

/// Sets how much of its owner's quota a bucket may use. See `BucketUsage`.
///
/// For a deleted bucket, a `nil` limit removes the usage row.
@Wire package struct SetBucketLimit: Command {
    package static let rules = CommandRules(
        tag: 235, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    @Label("_") package let limitBytes: UInt64?
    @Label("of") package let bucket: BucketName
    @Label("ownedBy") package let owner: OwnerID
    package private(set) var maxItems: UInt64 = .max

    package enum Outcome: UInt8, CommandOutcome {
        case bucketLimitSet = 235
        case noSuchBucket = 21
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.bucket(self.bucket)?.owner == self.owner else {
            if self.limitBytes == nil {
                entry.quotas.deleteUsage(of: self.bucket, ownedBy: self.owner)
            }
            return .noSuchBucket
        }
        var usage = try entry.view.usage(of: self.bucket, ownedBy: self.owner)
        (usage.limitBytes, usage.maxItems) = (self.limitBytes, self.maxItems)
        entry.quotas.set(usage)
        return .bucketLimitSet
    }
}
