import OrderedStorage
import Primitives
import Wire

/// Enables or suspends versioning for a bucket.
@Wire package struct SetVersioning: Command {
    package static let rules = CommandRules(tag: 113, scope: .dataGroups, proposer: .edge)

    package let bucket: BucketName
    package let versioning: Versioning

    package enum Outcome: UInt8, CommandOutcome {
        case versioningSet = 113
        case noSuchBucket = 21
        /// The requested state is `.never`, to which a bucket can't return.
        case malformed = 1
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        guard self.versioning != .never else { return .malformed }
        entry.setBucket(self.bucket, bucket.with(self.versioning))
        return .versioningSet
    }
}
