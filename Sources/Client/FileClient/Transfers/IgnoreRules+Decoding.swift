import Formats
import Primitives
import SyncPlan

extension IgnoreRules {
    /// Returns an ignore file's text in UTF-8, and whether each character of it is certain. A
    /// guessed character could make a pattern miss its file.
    package static func text(of bytes: [UInt8]) -> (utf8: [UInt8], isCertain: Bool) {
        guard let text = DecodedText(bytes, isComplete: true) else { return ([], false) }
        let isUnicode = text.source == .mark || text.encoding == .utf8
        // A carriage return is a line end only if there are no others: a pattern may have one.
        let utf8 = text.utf8.contains(10) ? text.utf8 : text.utf8.map { $0 == 13 ? 10 : $0 }
        return (utf8, isUnicode && !utf8[...].containsBytes(ArraySlice("\u{fffd}".utf8)))
    }
}
