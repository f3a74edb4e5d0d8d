/// Writes CSV (RFC 4180) that is safe to open in a spreadsheet.
public enum CSVWriter {
    /// Spreadsheets take a cell that begins with one of these for a formula. The last four are the
    /// full-width forms (OWASP, "CSV Injection").
    private static let formulaStarts = Array(
        "=+-@\t\r\n\u{ff1d}\u{ff0b}\u{ff0d}\u{ff20}".unicodeScalars)
    /// The separators that spreadsheets offer, apart from the space.
    private static let separators = Array(",;|\t\r\n".unicodeScalars)

    /// Returns a record with its line end. Texts are quoted, and get a `'` wherever a formula could
    /// begin. Anything but a text or a number is empty.
    public static func record(_ values: [JSONValue]) -> [UInt8] {
        var bytes: [UInt8] = []
        for (index, value) in values.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            if case .number(let number) = value { bytes += number.utf8 }
            guard let text = value.text else { continue }
            bytes += [UInt8(ascii: "\"")] + Self.escaped(text) + [UInt8(ascii: "\"")]
        }
        return bytes + Array("\r\n".utf8)
    }

    /// Quotes protect nothing from a reader that splits at another separator: with semicolons,
    /// `1,"a;=6*7;.txt"` has the cell `=6*7`. So a cell may begin after any separator or space, and
    /// after any quotes that follow those.
    private static func escaped(_ text: String) -> [UInt8] {
        let scalars = Array(text.unicodeScalars)
        var result: [UInt8] = []
        var (followsSeparator, followsSpace) = (true, false)
        for (index, scalar) in scalars.enumerated() {
            // The dash of `a - b` would be a cell by itself, which is no formula.
            let isAlone = scalars.dropFirst(index + 1).first ?? " " == " "
            if followsSeparator || followsSpace && !isAlone, Self.formulaStarts.contains(scalar) {
                result.append(UInt8(ascii: "'"))
            }
            result += scalar.utf8
            switch scalar {
            case "\"": result += scalar.utf8
            case " ": followsSpace = true
            case _: (followsSeparator, followsSpace) = (Self.separators.contains(scalar), false)
            }
        }
        return result
    }
}
