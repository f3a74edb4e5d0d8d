import OrderedStorage
import Primitives
import Wire

/// Lets a bucket use what `ReserveQuota` has reserved, unless that epoch has ended.
@Wire public struct RaiseBucketLimit: Command {
    public static let rules = CommandRules(
        tag: 238, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("to") public let limitBytes: UInt64
    @Label("after") public let reservation: ReserveQuota
    public private(set) var items: UInt64 = 0

    public enum Outcome: UInt8, CommandOutcome {
        case bucketLimitSet = 235
        case noSuchBucket = 21
    }

    public var slot: Slot? { self.reservation.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let (name, owner) = (self.reservation.bucket, self.reservation.owner.owner)
        guard try entry.bucket(name)?.owner == owner else {
            // Without a row, the leader would never remove the drive's new charge.
            entry.quotas.set(
                BucketUsage(bucket: name, owner: owner, isDeleted: true, limitBytes: 0))
            return .noSuchBucket
        }
        var usage = try entry.view.usage(of: name, ownedBy: owner)
        if usage.epoch == self.reservation.epoch {
            usage.limitBytes = max(usage.limitBytes ?? 0, self.limitBytes)
            usage.reservedItems = max(usage.reservedItems, self.items)
            entry.quotas.set(usage)
        }
        return .bucketLimitSet
    }
}
