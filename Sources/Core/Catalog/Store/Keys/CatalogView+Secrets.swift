import OrderedStorage
import Primitives
import Wire

/// The wrapped secrets of a group.
extension CatalogView {
    public func masterKeys() throws(StoreError) -> MasterKeys {
        try self.get(Tables.masterKeys.key) ?? MasterKeys()
    }

    public typealias SecretPage = Page<StoredSecret, [UInt8]>

    /// Returns one page of the secrets that aren't wrapped by `key`.
    ///
    /// - Parameters:
    ///   - start: The previous page's `next`, or `nil` for the first page.
    ///   - limit: The maximum number of rows to scan.
    public func secrets(
        notUnder key: MasterKeyID, from start: [UInt8]?, rows limit: Int
    ) throws(StoreError) -> SecretPage {
        var page = SecretPage()
        var seen = 0
        for case let kind? in RowSchema.kindsByByte where kind.hasSecrets {
            let prefix = kind.key { _ in }
            let whole = KeyRange(prefix: prefix)
            let from = start.map { $0.lexicographicallyPrecedes(prefix) ? prefix : $0 } ?? prefix
            if let end = whole.end, !from.lexicographicallyPrecedes(end) { continue }
            let cursor = self.scan(kind.family, KeyRange(start: from, end: whole.end))
            while let pair = try cursor.next() {
                guard seen < limit else {
                    page.next = pair.key
                    return page
                }
                seen += 1
                guard let secret = try kind.indexEntries(ofStored: pair.key, pair.value).secret,
                    let wrappedBy = WrappedSecret.masterKey(of: secret.envelope),
                    wrappedBy != key
                else { continue }
                page.items.append(secret)
            }
        }
        return page
    }

    func acmeState() throws(StoreError) -> ACMEState {
        try self.get(Tables.acme.key) ?? ACMEState()
    }
}
