import OrderedStorage
import Primitives
import Wire

/// Enables or suspends versioning for a bucket.
@Wire public struct SetVersioning: Command {
    public static let rules = CommandRules(tag: 113, scope: .dataGroups, proposer: .edge)

    public let bucket: BucketName
    public let versioning: Versioning

    public enum Outcome: UInt8, CommandOutcome {
        case versioningSet = 113
        case noSuchBucket = 21
        /// The requested state is `.never`, to which a bucket can't return.
        case malformed = 1
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        guard self.versioning != .never else { return .malformed }
        entry.setBucket(self.bucket, bucket.with(self.versioning))
        return .versioningSet
    }
}
