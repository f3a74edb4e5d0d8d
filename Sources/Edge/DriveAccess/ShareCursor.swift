import Catalog
import Primitives

/// Where a later page of a user's received shares begins.
package struct ShareCursor: Sendable {
    /// The user or team in whose list the page begins.
    let recipient: UserName
    let after: KeySuffix?
    /// The size of the first page, whose shares the later ones leave out.
    let firstLimit: Int
}

extension ShareCursor {
    /// The form that clients pass back. With the default limit, 0.2.0's edges understand it too.
    package var text: String {
        let limit = self.firstLimit == CatalogLimits.listPage ? "" : ":\(self.firstLimit)"
        return "\(self.recipient):\(Hex.encode(self.after?.bytes ?? []))\(limit)"
    }

    package init?(_ text: String) {
        guard let parts = KeySuffix.parse(cursor: text), let recipient = UserName(parts.name),
            let limit = parts.rest.isEmpty ? CatalogLimits.listPage : Int(parts.rest),
            (1...CatalogLimits.listPage).contains(limit)
        else { return nil }
        self.init(recipient: recipient, after: parts.key, firstLimit: limit)
    }
}

extension KeySuffix {
    /// Splits a cursor of the form `name:hex` or `name:hex:rest`.
    static func parse(cursor text: String) -> (name: String, key: KeySuffix?, rest: String)? {
        let parts = text.utf8.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
            .map { String(repairing: Array($0)) }
        guard (2...3).contains(parts.count), let key = Hex.decode(parts[1]),
            key.count <= CatalogLimits.objectKeyBytes.upperBound
        else { return nil }
        return (parts[0], key.isEmpty ? nil : KeySuffix(key), parts.count == 3 ? parts[2] : "")
    }
}
