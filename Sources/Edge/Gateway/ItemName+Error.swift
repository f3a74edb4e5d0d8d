import Catalog

extension ItemName {
    /// Returns a message for users that explains why `text` isn't a valid name.
    package static func error(in text: String) -> String {
        if text.isEmpty { return "A name can't be empty" }
        if [".", ".."].contains(text) { return "A name can't be . or .." }
        if text.utf8.contains(UInt8(ascii: "/")) { return "A name can't contain a slash" }
        if text.utf8.contains(where: { $0 < 0x20 || $0 == 0x7f }) {
            return "A name can't contain control characters"
        }
        let limit = CatalogLimits.itemNameBytes.upperBound
        return "The name is too long. The limit is \(limit) bytes"
    }
}
