package import OrderedStorage
package import Primitives

/// Settings and revoked links, which belong to a bucket and have their own rows.
extension CatalogView {
    /// The bytes of a setting. Nil if the bucket doesn't have this setting.
    package func setting(
        _ setting: BucketSetting, of bucket: BucketName
    ) throws(StoreError) -> [UInt8]? {
        try self.row(
            CatalogFamilies.rows, CatalogKeys.setting(setting, of: bucket),
            as: BucketSettingValue.self)?.bytes
    }

    /// The links of a bucket that were revoked one by one, in the order in which they expire.
    package func revokedLinks(
        of bucket: BucketName, limit: Int
    ) throws(StoreError) -> [RevokedLink] {
        let cursor = self.scan(
            CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.revokedLinks(of: bucket)))
        var revoked: [RevokedLink] = []
        while revoked.count < limit, let pair = try cursor.next() {
            do throws(FormatError) {
                revoked.append(try CatalogKeys.revokedLink(ofKey: pair.key))
            } catch {
                throw .corrupt("rows \(Hex.encode(pair.key)) is no revoked link: \(error)")
            }
        }
        return revoked
    }

    // MARK: Quota

    /// The usage of a bucket. It is not counted yet if an earlier release created the bucket.
    package func usage(
        of bucket: BucketName, ownedBy owner: OwnerID
    ) throws(StoreError) -> BucketUsage {
        try self.row(CatalogFamilies.rows, BucketUsageRows.key(of: bucket, ownedBy: owner))
            ?? BucketUsage(bucket: bucket, owner: owner)
    }

    /// One page of the usage rows in the slots that the group owns.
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

    /// The first buckets whose versions the leader should look at now.
    package func bucketsToExpire(by time: Timestamp) throws(StoreError) -> [BucketName] {
        let section = SlotSection(of: VersionExpiryRows.self)
        return try self.endings(by: time) { $0 == section }.map { (row) throws(StoreError) in
            do throws(FormatError) { return try CatalogKeys.drive(ofRow: row.key) } catch {
                throw .corrupt("\(Hex.encode(row.key)) names no bucket: \(error)")
            }
        }
    }

    package func isQueuedForExpiry(_ bucket: BucketName) throws(StoreError) -> Bool {
        let row = SlotRowName(
            section: SlotSection(of: VersionExpiryRows.self),
            key: CatalogKeys.versionExpiry(of: bucket))
        return try self.value(of: row) != nil
    }
}
