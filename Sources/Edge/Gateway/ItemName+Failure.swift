import Catalog

extension ItemName {
    /// Tells users why a text can't be the name of a file.
    package static func error(in text: String) -> String {
        if text.isEmpty { return "A name needs at least one character" }
        if [".", ".."].contains(text) { return "A name can't be . or .." }
        if text.utf8.contains(UInt8(ascii: "/")) { return "A name can't have a slash" }
        if text.utf8.contains(where: { $0 < 0x20 || $0 == 0x7f }) {
            return "A name can't have control characters"
        }
        let most = CatalogLimits.itemNameBytes.upperBound
        return "The name is too long: names have up to \(most) bytes"
    }
}
