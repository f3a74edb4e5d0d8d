import OrderedStorage
import Primitives
import Wire

/// Sets how long a bucket keeps noncurrent versions, and queues it for the leader's periodic expiry
/// scan.
@Wire public struct SetVersionExpiry: Command {
    public static let rules = CommandRules(
        tag: 117, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    public let bucket: BucketName
    /// The log time for which a noncurrent version is kept, or `nil` to keep it indefinitely.
    public let lifetime: Duration?

    public enum Outcome: UInt8, CommandOutcome {
        case versioningSet = 113
        case noSuchBucket = 21
    }

    private var isWellFormed: Bool { (self.lifetime ?? .zero) <= .seconds(UInt32.max) }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        entry.setBucket(self.bucket, bucket.with(versionLifetime: self.lifetime))
        try entry.queueExpiry(of: self.bucket, after: .zero)
        return .versioningSet
    }
}
