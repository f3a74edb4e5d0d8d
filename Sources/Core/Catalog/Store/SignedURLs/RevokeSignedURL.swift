import OrderedStorage
import Primitives
import Wire

/// Revokes one signed URL to a bucket.
@Wire public struct RevokeSignedURL: Command {
    public static let rules = CommandRules(
        tag: 96, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    public let bucket: BucketName
    public let url: RevokedURL

    public enum Outcome: UInt8, CommandOutcome {
        /// The URL is on the revocation list, or has already expired.
        case urlRevoked = 96
        case noSuchBucket = 21
        /// The bucket already has `CatalogLimits.revokedURLsPerBucket` revoked URLs. Use
        /// `RaiseURLEpoch` to revoke all signed URLs at once.
        case limitReached = 5
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        let key = Tables.revokedURLs[self.bucket, self.url.expirySeconds, self.url.number]
        guard try !entry.view.contains(key) else { return .urlRevoked }
        guard !entry.revocations.isLongExpired(self.url) else { return .urlRevoked }

        // Each revocation also deletes a few that have long expired, which frees space in the list.
        var count = bucket.revocations.revokedCount
        let oldest = try entry.view.revokedURLs(
            of: self.bucket, limit: CatalogLimits.revokedURLsSwept)
        for url in oldest where entry.revocations.isLongExpired(url) {
            entry.delete(Tables.revokedURLs[self.bucket, url.expirySeconds, url.number])
            count -= 1
        }
        guard count < CatalogLimits.revokedURLsPerBucket else { return .limitReached }
        entry.put(key)
        let revocations = URLRevocationState(
            epoch: bucket.revocations.epoch, revision: entry.version, revokedCount: count + 1)
        entry.setBucket(self.bucket, bucket.with(\.revocations, revocations))
        entry.invalidateAccess(to: self.bucket)
        return .urlRevoked
    }
}
