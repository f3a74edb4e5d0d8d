import OrderedStorage
import Primitives
import Wire

/// The roles that users and teams have on items in drives that they don't own.
enum GrantRows: SlotRowKind {
    static let section: UInt8 = 24
    static let firstByte: CatalogKeys.Kind? = .grant
    static let isIndexed = true

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        let grant = try Grant(decoding: value)
        let stamp = grant.keptUntil == nil ? nil : grant.expires
        return (grant.keptUntil ?? grant.expires).map { Lifespan(start: $0, end: $0, stamp: stamp) }
    }

    /// Revokes a grant, with the same effects as `SetGrant`. If only the date says so, it keeps the
    /// row, and reinstates it if log time goes back.
    static func expire(_ key: [UInt8], _ value: [UInt8], in entry: OpenEntry) throws(StoreError) {
        let (number, recipient) = try CatalogKeys.grant(ofKey: key)
        var grant: Grant = try CatalogView.decode(value, of: CatalogFamilies.rows, key)
        guard let tree = try entry.tree(of: try DriveView.name(ofRow: key)) else {
            return try entry.slotRows.set(Self.self, key, to: nil)
        }
        guard let item = try tree.view.item(number) else {
            // The item is being purged, which deletes the grant and informs the recipient.
            (grant.expires, grant.keptUntil) = (nil, nil)
            return try entry.slotRows.set(Self.self, key, to: grant.encoded)
        }
        let span = Lifespan(start: grant.granted, end: grant.expires ?? entry.now)
        guard entry.clock.hasEnded(span) else {
            let isValid = span.end > entry.now
            grant.keptUntil = isValid ? nil : entry.clock.end(of: span)
            tree.notify(recipient, of: isValid ? grant.role : nil, on: item, by: grant.grantedBy)
            return try entry.slotRows.set(Self.self, key, to: grant.encoded)
        }
        let folders = try tree.view.folders(above: item) ?? []
        try tree.setGrant(nil, of: recipient, on: item, in: folders, by: grant.grantedBy)
    }
}

extension DriveTree {
    /// Writes or deletes a grant, releases the locks that it no longer allows, and informs the
    /// recipient.
    func setGrant(
        _ grant: Grant?, of recipient: UserName, on item: Item, in folders: [Item],
        by user: UserName
    ) throws(StoreError) {
        let key = CatalogKeys.grant(on: item.number, to: recipient, in: self.name)
        try self.entry.slotRows.set(GrantRows.self, key, to: grant?.encoded)
        if grant?.role ?? .viewer < .editor {
            let basis = Lock.Basis(principal: recipient, grantedOn: item.number)
            try self.locks.release(below: folders + [item]) { $0.basis == basis }
        }
        self.notify(recipient, of: grant?.role, on: item, by: user)
    }
}
