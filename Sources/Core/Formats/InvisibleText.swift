/// Texts that show nothing on a screen.
package enum InvisibleText {
    /// Whether all characters are spaces, or have no shape. An empty text has none.
    package static func matches(_ text: String) -> Bool {
        !text.isEmpty
            && text.unicodeScalars.allSatisfy {
                $0.properties.isWhitespace || $0.properties.isDefaultIgnorableCodePoint
                    || $0 == "\u{2800}"
            }
    }
}
