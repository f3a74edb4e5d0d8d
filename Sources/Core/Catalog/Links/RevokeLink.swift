import OrderedStorage
import Primitives
import Wire

/// Revokes one signed link to a bucket.
@Wire package struct RevokeLink: Command {
    package static let rules = CommandRules(
        tag: 96, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    package let bucket: BucketName
    package let link: RevokedLink

    package enum Outcome: UInt8, CommandOutcome {
        /// The link is on the revocation list, or has already expired.
        case linkRevoked = 96
        case noSuchBucket = 21
        /// The bucket already has `CatalogLimits.revokedLinksPerBucket` revoked links. Use
        /// `RaiseLinkEpoch` to revoke all links at once.
        case limitReached = 5
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        let key = Tables.revokedLinks[self.bucket, self.link.expirySeconds, self.link.number]
        guard try !entry.view.contains(key) else { return .linkRevoked }
        guard !entry.links.isLongExpired(self.link) else { return .linkRevoked }

        var count = bucket.links.revokedCount
        let oldest = try entry.view.revokedLinks(
            of: self.bucket, limit: CatalogLimits.revokedLinksSwept)
        for link in oldest where entry.links.isLongExpired(link) {
            entry.delete(Tables.revokedLinks[self.bucket, link.expirySeconds, link.number])
            count -= 1
        }
        guard count < CatalogLimits.revokedLinksPerBucket else { return .limitReached }
        entry.put(key)
        let links = BucketLinks(
            epoch: bucket.links.epoch, revision: entry.version, revokedCount: count + 1)
        entry.setBucket(self.bucket, bucket.with(links: links))
        entry.invalidateAccess(to: self.bucket)
        return .linkRevoked
    }
}
