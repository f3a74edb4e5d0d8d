import Catalog
import Gateway
import Primitives
import Wire

/// Positions in listings, which clients pass back as opaque strings.
extension WireMessage {
    var cursorText: String { Base64.encodeForURL(self.encoded) }

    init(cursor text: String, field: String = "cursor") throws {
        guard let value = try? Self(decoding: Base64.decodeForURL(text) ?? []) else {
            throw Refusal.invalidCursor(field)
        }
        self = value
    }
}

extension FilesRequest {
    /// The parameter `limit` of a list that released clients read without following its pages.
    var listLimit: Int {
        get throws {
            try self.number(
                "limit", in: 1...CatalogLimits.listPage, default: CatalogLimits.listPage)
        }
    }

    /// Returns the parameter `cursor`, or `nil` for the first page.
    func cursor<Cursor>(parsedBy parse: (String) -> Cursor?) throws -> Cursor? {
        guard let text = self.parameter("cursor") else { return nil }
        guard let cursor = parse(text) else { throw Refusal.invalidCursor() }
        return cursor
    }
}
