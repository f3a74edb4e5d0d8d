import OrderedStorage
import Primitives
import Wire

/// Revokes all existing signed links to a bucket.
@Wire package struct RaiseLinkEpoch: Command {
    package static let rules = CommandRules(tag: 97, scope: .dataGroups, proposer: .edge)

    @Label("of") package let bucket: BucketName

    @Wire package enum Outcome: CommandOutcome {
        /// Carries the new epoch, which is greater than that of any existing link.
        @Tag(97) case linkEpochRaised(VersionID)
        @Tag(21) case noSuchBucket
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        // The list only has links from older epochs, which are all invalid from now on.
        try entry.links.deleteRevokedLinks(of: self.bucket)
        let epoch = entry.version
        entry.setBucket(self.bucket, bucket.with(links: BucketLinks(epoch: epoch)))
        entry.invalidateAccess(to: self.bucket)
        return .linkEpochRaised(epoch)
    }
}
