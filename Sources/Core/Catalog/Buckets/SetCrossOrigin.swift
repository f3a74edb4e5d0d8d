import OrderedStorage
import Primitives
import Wire

/// Replaces the CORS rules of a bucket. The first rule that matches a request applies.
@Wire public struct SetCrossOrigin: Command {
    public static let rules = CommandRules(tag: 112, scope: .dataGroups, proposer: .edge)

    public let bucket: BucketName
    /// The new rules. An empty list denies all cross-origin access.
    @Limit(CatalogLimits.crossOriginRules) public let rules: [CrossOriginRule]

    public enum Outcome: UInt8, CommandOutcome {
        case crossOriginSet = 112
        case noSuchBucket = 21
    }

    public var slot: Slot? { self.bucket.slot }
    public var grows: Bool { !self.rules.isEmpty }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        entry.setBucket(self.bucket, bucket.with(crossOrigin: self.rules))
        entry.invalidateAccess(to: self.bucket)
        return .crossOriginSet
    }

    private var isWellFormed: Bool { CrossOriginRule.areWithinLimits(self.rules) }
}
