import OrderedStorage
import Primitives
import Wire

/// Begins a bucket's next `BucketUsage.epoch`, so that `ChargeBucket` can return the quota that it
/// has reserved but doesn't use.
@Wire public struct EndReservations: Command {
    public static let rules = CommandRules(
        tag: 239, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    @Label("of") public let bucket: BucketName
    @Label("ownedBy") public let owner: OwnerID
    public let maxItems: UInt64

    @Wire public enum Outcome: CommandOutcome {
        @Tag(245) case reservationsEnded(BucketUsage)
        @Tag(21) case noSuchBucket
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var usage = try entry.view.get(Tables.usages[self.bucket, self.owner]) else {
            return .noSuchBucket
        }
        usage.beginEpoch(at: entry.version)
        usage.maxItems = self.maxItems
        entry.quotas.set(usage)
        return .reservationsEnded(usage)
    }
}
