import OrderedStorage
import Primitives

/// Maintains each bucket's list of individually revoked URLs, which are kept until they expire.
struct URLRevocations {
    let entry: OpenEntry

    /// Returns whether the URL expired so long ago that every edge rejects it as expired.
    func isLongExpired(_ url: RevokedURL) -> Bool {
        let margin = CatalogLimits.revokedURLMargin.components.seconds
        return url.expirySeconds < self.entry.clock.settledTime.seconds - margin
    }

    func deleteRevokedURLs(of bucket: BucketName) throws(StoreError) {
        let revoked = try self.entry.view.revokedURLs(
            of: bucket, limit: CatalogLimits.revokedURLsPerBucket)
        for url in revoked {
            self.entry.delete(Tables.revokedURLs[bucket, url.expirySeconds, url.number])
        }
    }
}
