import OrderedStorage
import Primitives
import Wire

/// The wrapped secrets of a group.
extension CatalogView {
    package func masterKeys() throws(StoreError) -> MasterKeys {
        try self.row(CatalogFamilies.rows, CatalogKeys.masterKeys) ?? MasterKeys()
    }

    package typealias SecretPage = Page<StoredSecret, [UInt8]>

    /// Returns one page of the secrets that aren't wrapped by `key`.
    ///
    /// - Parameters:
    ///   - start: The previous page's `next`, or `nil` for the first page.
    ///   - limit: The maximum number of rows to scan.
    package func secrets(
        notUnder key: MasterKeyID, from start: [UInt8]?, rows limit: Int
    ) throws(StoreError) -> SecretPage {
        var page = SecretPage()
        var seen = 0
        for prefix in CatalogKeys.secrets {
            let whole = KeyRange(prefix: prefix)
            let from = start.map { $0.lexicographicallyPrecedes(prefix) ? prefix : $0 } ?? prefix
            if let end = whole.end, !from.lexicographicallyPrecedes(end) { continue }
            let cursor = self.scan(
                CatalogFamilies.rows, KeyRange(start: from, end: whole.end))
            while let pair = try cursor.next() {
                guard seen < limit else {
                    page.next = pair.key
                    return page
                }
                seen += 1
                guard let secret = try Self.secret(of: pair) else { continue }
                guard let wrappedBy = WrappedSecret.masterKey(of: secret.envelope),
                    wrappedBy != key
                else { continue }
                page.items.append(secret)
            }
        }
        return page
    }

    /// Returns the row's secret, or `nil` for a cluster row that no longer holds the first access
    /// key.
    private static func secret(of pair: KeyValue) throws(StoreError) -> StoredSecret? {
        func row<Row: WireMessage>(_ type: Row.Type) throws(StoreError) -> Row {
            try Self.decode(pair.value, of: CatalogFamilies.rows, pair.key)
        }
        if pair.key.starts(with: CatalogKeys.buckets) {
            let bucket = try row(Bucket.self)
            return StoredSecret(place: .bucket(bucket.name), envelope: bucket.wrappedKey)
        }
        if pair.key.starts(with: CatalogKeys.accessKeys) {
            let key = try row(AccessKey.self)
            return StoredSecret(place: .accessKey(key.id), envelope: key.wrappedSecret)
        }
        if pair.key.starts(with: CatalogKeys.linkKeys) {
            let key = try row(LinkKey.self)
            return StoredSecret(place: .linkKey(key.id), envelope: key.wrappedPrivateKey)
        }
        if pair.key.starts(with: CatalogKeys.twoFactors) {
            let user = try Self.parse(pair.key, with: CatalogKeys.user(ofTwoFactor:))
            return StoredSecret(
                place: .twoFactor(user), envelope: try row(TwoFactor.self).wrappedSecret)
        }
        return try row(Cluster.self).firstAccessKey.map { key in
            StoredSecret(place: .firstAccessKey(key.id), envelope: key.wrappedSecret)
        }
    }
}
