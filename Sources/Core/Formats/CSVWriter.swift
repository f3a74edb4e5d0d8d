/// Writes CSV (RFC 4180) that is safe to open in a spreadsheet.
public enum CSVWriter {
    /// Spreadsheets take a cell that begins with one of these for a formula. The last four are the
    /// full-width forms (OWASP, "CSV Injection").
    private static let formulaStarts = Array(
        "=+-@\t\r\n\u{ff1d}\u{ff0b}\u{ff0d}\u{ff20}".unicodeScalars)

    /// Returns a record with its line end. Texts are quoted, and get a leading `'` if they could be
    /// formulas. Anything but a text or a number is empty.
    public static func record(_ values: [JSONValue]) -> [UInt8] {
        var bytes: [UInt8] = []
        for (index, value) in values.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            if case .number(let number) = value { bytes += number.utf8 }
            guard let text = value.text else { continue }
            let quote = UInt8(ascii: "\"")
            bytes.append(quote)
            if let first = text.unicodeScalars.first(where: { $0 != " " }),
                Self.formulaStarts.contains(first)
            {
                bytes.append(UInt8(ascii: "'"))
            }
            for byte in text.utf8 {
                if byte == quote { bytes.append(quote) }
                bytes.append(byte)
            }
            bytes.append(quote)
        }
        return bytes + Array("\r\n".utf8)
    }
}
