import OrderedStorage
import Primitives

/// Per-bucket state that has its own rows.
extension CatalogView {
    /// Returns a setting's value, or `nil` if it isn't set.
    package func setting(
        _ setting: BucketSetting, of bucket: BucketName
    ) throws(StoreError) -> [UInt8]? {
        try self.row(
            CatalogFamilies.rows, CatalogKeys.setting(setting, of: bucket),
            as: BucketSettingValue.self)?.bytes
    }

    /// Returns a bucket's individually revoked links, in order of expiry.
    package func revokedLinks(
        of bucket: BucketName, limit: Int
    ) throws(StoreError) -> [RevokedLink] {
        let cursor = self.scan(
            CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.revokedLinks(of: bucket)))
        var revoked: [RevokedLink] = []
        while revoked.count < limit, let pair = try cursor.next() {
            revoked.append(try Self.parse(pair.key, with: CatalogKeys.revokedLink(ofKey:)))
        }
        return revoked
    }

    // MARK: Quota

    /// Returns a bucket's usage.
    package func usage(
        of bucket: BucketName, ownedBy owner: OwnerID
    ) throws(StoreError) -> BucketUsage {
        try self.row(CatalogFamilies.rows, BucketUsageRows.key(of: bucket, ownedBy: owner))
            ?? BucketUsage(bucket: bucket, owner: owner)
    }

    /// Returns one page of the usage rows in the group's slots.
    package func usages(after last: BucketUsage?, limit: Int) throws(StoreError) -> [BucketUsage] {
        let rows = CatalogFamilies.rows
        let cursor = self.scan(rows, KeyRange(prefix: [CatalogKeys.Kind.bucketUsage.rawValue]))
        if let last { cursor.seek(BucketUsageRows.key(of: last.bucket, ownedBy: last.owner) + [0]) }
        var usages: [BucketUsage] = []
        while usages.count < limit, let row = try cursor.next() {
            let usage: BucketUsage = try Self.decode(row.value, of: rows, row.key)
            if case .owned = try self.ownership(of: usage.bucket.slot) { usages.append(usage) }
        }
        return usages
    }

    package func bucketCharges(of drive: BucketName) throws(StoreError) -> BucketCharges {
        try self.row(CatalogFamilies.rows, BucketChargeRows.key(of: drive)) ?? BucketCharges()
    }

    // MARK: Versions that end by time

    /// Returns the first buckets that are due for a scan for expired versions.
    package func bucketsToExpire(at reading: ClockReading) throws(StoreError) -> [BucketName] {
        let time = try self.clock(at: reading).time
        let section = SlotSection(of: VersionExpiryRows.self)
        return try self.queuedRows(of: section, through: time).map { (row) throws(StoreError) in
            try Self.parse(row.key, with: CatalogKeys.drive(ofRow:))
        }
    }
}
