import OrderedStorage
import Primitives

/// Per-bucket state that has its own rows.
extension CatalogView {

    /// Returns a bucket's individually revoked URLs, in order of expiry.
    public func revokedURLs(of bucket: BucketName, limit: Int) throws(StoreError) -> [RevokedURL] {
        try self.collect(Tables.revokedURLs.prefix(bucket), limit: limit) {
            (row) throws(StoreError) in
            let (_, expiry, number) = try row.fields()
            return RevokedURL(expirySeconds: expiry, number: number)
        }
    }

    // MARK: Quota

    /// Returns a bucket's usage.
    public func usage(
        of bucket: BucketName, ownedBy owner: OwnerID
    ) throws(StoreError) -> BucketUsage {
        try self.get(Tables.usages[bucket, owner]) ?? BucketUsage(bucket: bucket, owner: owner)
    }

    /// Returns one page of the usage rows in the group's slots.
    public func usages(after last: BucketUsage?, limit: Int) throws(StoreError) -> [BucketUsage] {
        let rows = Tables.usages.all.after(last.map { ($0.bucket, $0.owner) })
        return try self.ownedValues(rows, limit: limit)
    }

    public func bucketCharges(of drive: BucketName) throws(StoreError) -> BucketCharges {
        try self.get(Tables.charges[drive]) ?? BucketCharges()
    }
}
