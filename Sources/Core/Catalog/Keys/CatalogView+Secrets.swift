package import OrderedStorage
package import Primitives
internal import Wire

/// The wrapped secrets of a group.
extension CatalogView {
    package func masterKeys() throws(StoreError) -> MasterKeys {
        try self.row(CatalogFamilies.rows, CatalogKeys.masterKeys) ?? MasterKeys()
    }

    /// One page of a scan over all wrapped secrets of a group.
    package struct SecretPage: Sendable {
        /// The secrets that are not wrapped by the wanted key.
        package var secrets: [StoredSecret] = []
        /// Where the scan continues. Nil at the end.
        package var next: [UInt8]?
    }

    /// The secrets that are not wrapped by `key`, from `start` on (nil: from the first).
    ///
    /// - Parameter limit: how many rows to read at most.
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
                page.secrets.append(secret)
            }
        }
        return page
    }

    /// Nil for the row of a cluster whose first access key has moved to its data group.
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
            let user: UserName
            do throws(FormatError) {
                user = try CatalogKeys.user(ofTwoFactor: pair.key)
            } catch { throw .corrupt("\(Hex.encode(pair.key)) names no user: \(error)") }
            return StoredSecret(
                place: .twoFactor(user), envelope: try row(TwoFactor.self).wrappedSecret)
        }
        return try row(Cluster.self).firstAccessKey.map { key in
            StoredSecret(place: .firstAccessKey(key.id), envelope: key.wrappedSecret)
        }
    }
}
