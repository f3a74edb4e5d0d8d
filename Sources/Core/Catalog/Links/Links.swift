internal import OrderedStorage
internal import Primitives
internal import Wire

/// The links of buckets that were revoked one by one, each until it expires.
struct Links {
    let entry: OpenEntry

    /// Whether the link expired so long ago that every edge refuses it as expired.
    func isForgotten(_ link: RevokedLink) -> Bool {
        let margin = CatalogLimits.revokedLinkMargin.components.seconds
        return link.expirySeconds < self.entry.now.seconds - margin
    }

    func deleteRevokedLinks(of bucket: BucketName) throws(StoreError) {
        let revoked = try self.entry.view.revokedLinks(
            of: bucket, limit: CatalogLimits.revokedLinksPerBucket)
        for link in revoked {
            self.entry.delete(CatalogFamilies.rows, CatalogKeys.revokedLink(link, of: bucket))
        }
    }
}
