import OrderedStorage
import Primitives

/// Maintains each bucket's list of individually revoked links, which are kept until they expire.
struct Links {
    let entry: OpenEntry

    /// Returns whether the link expired so long ago that every edge rejects it as expired.
    func isLongExpired(_ link: RevokedLink) -> Bool {
        let margin = CatalogLimits.revokedLinkMargin.components.seconds
        return link.expirySeconds < self.entry.clock.settledTime.seconds - margin
    }

    func deleteRevokedLinks(of bucket: BucketName) throws(StoreError) {
        let revoked = try self.entry.view.revokedLinks(
            of: bucket, limit: CatalogLimits.revokedLinksPerBucket)
        for link in revoked {
            self.entry.delete(Tables.revokedLinks[bucket, link.expirySeconds, link.number])
        }
    }
}
