/// Detects text that renders as blank.
public enum InvisibleText {
    /// Returns whether `text` is non-empty and consists only of whitespace and invisible
    /// characters.
    public static func matches(_ text: String) -> Bool {
        !text.isEmpty
            && text.unicodeScalars.allSatisfy {
                $0.properties.isWhitespace || $0.properties.isDefaultIgnorableCodePoint
                    || $0 == "\u{2800}"
            }
    }
}
