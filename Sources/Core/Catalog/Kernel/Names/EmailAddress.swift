import Primitives
import Wire

/// An email address in ASCII lower case, which is how addresses are compared.
public struct EmailAddress: Hashable, Sendable, CustomStringConvertible {
    public let text: String

    /// Returns `nil` unless the text has the form `LOCAL@DOMAIN`, without spaces.
    public init?(_ text: String) {
        let parts = text.splitBytes(separator: "@", omittingEmptySubsequences: false)
        guard parts.count == 2, !parts.contains(where: \.isEmpty),
            text.utf8.count <= CatalogLimits.userLabelBytes,
            text.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7f })
        else { return nil }
        let lower = text.utf8.map { (0x41...0x5a).contains($0) ? $0 | 0x20 : $0 }
        self.text = String(repairing: lower)
    }

    /// The slot that holds the address's claim.
    public var slot: Slot { Slot(hashing: self.text.utf8) }
    public var description: String { self.text }

    // `String` equality depends on Unicode tables, which may differ between replicas.
    public static func == (a: Self, b: Self) -> Bool { a.text.utf8.elementsEqual(b.text.utf8) }
}

extension EmailAddress: WireMessage {
    public func encode(into writer: inout ByteWriter) { writer.writeString(self.text) }

    public init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let text = try reader.readString(field: "email", limit: CatalogLimits.userLabelBytes)
        guard let address = Self(text), address.text == text else {
            throw .invalid(field: "email", offset: at)
        }
        self = address
    }
}
