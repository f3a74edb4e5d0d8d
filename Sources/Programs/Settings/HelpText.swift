/// Lays out generated help for a terminal.
package enum HelpText {
    private static let columns = 80

    /// Breaks `text` at spaces into lines of at most 80 columns, including `indent` spaces.
    package static func wrap(_ text: String, indent: Int = 0) -> [String] {
        var lines: [String] = []
        for word in text.split(separator: " ") {
            if let last = lines.last, last.count + 1 + word.count <= Self.columns {
                lines[lines.count - 1] += " " + word
            } else {
                lines.append(String(repeating: " ", count: indent) + word)
            }
        }
        return lines
    }
}
