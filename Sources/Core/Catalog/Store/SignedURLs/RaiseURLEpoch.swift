import OrderedStorage
import Primitives
import Wire

/// Revokes all existing signed URLs to a bucket.
@Wire public struct RaiseURLEpoch: Command {
    public static let rules = CommandRules(tag: 97, scope: .dataGroups, proposer: .edge)

    @Label("of") public let bucket: BucketName

    @Wire public enum Outcome: CommandOutcome {
        /// Carries the new epoch, which is greater than that of any existing signed URL.
        @Tag(97) case urlEpochRaised(VersionID)
        @Tag(21) case noSuchBucket
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        // The list only has signed URLs from older epochs, which are all invalid from now on.
        try entry.revocations.deleteRevokedURLs(of: self.bucket)
        let epoch = entry.version
        entry.setBucket(self.bucket, bucket.with(\.revocations, URLRevocationState(epoch: epoch)))
        entry.invalidateAccess(to: self.bucket)
        return .urlEpochRaised(epoch)
    }
}
