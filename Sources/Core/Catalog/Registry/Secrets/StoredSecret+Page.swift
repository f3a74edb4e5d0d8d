import OrderedStorage
import Primitives
import Wire

extension StoredSecret {
    /// Returns one page of the secrets that aren't wrapped by `key`.
    ///
    /// - Parameters:
    ///   - start: The previous page's `next`, or `nil` for the first page.
    ///   - limit: The maximum number of rows to scan.
    public static func page(
        notUnder key: MasterKeyID, from start: [UInt8]?, rows limit: Int, in view: CatalogView
    ) throws(StoreError) -> Page<StoredSecret, [UInt8]> {
        var page = Page<StoredSecret, [UInt8]>()
        var seen = 0
        for case let kind? in RowSchema.kindsByByte where kind.hasSecrets {
            let prefix = kind.key { _ in }
            let whole = KeyRange(prefix: prefix)
            let from = start.map { $0.lexicographicallyPrecedes(prefix) ? prefix : $0 } ?? prefix
            if let end = whole.end, !from.lexicographicallyPrecedes(end) { continue }
            let cursor = view.scan(kind.family, KeyRange(start: from, end: whole.end))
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
}
