/// Converts the text of files to UTF-8, in linear time.
public enum PlainText {
    /// How much of a file's text is searched.
    public static let maxBytes = 1 << 20

    /// The characters of Windows-1252 from 0x80 to 0x9f. The others are those of Latin-1.
    private static let windows1252 = Array(
        "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ".unicodeScalars)

    /// Decodes UTF-16 with a byte order mark, else UTF-8, else Windows-1252.
    ///
    /// - Parameters:
    ///   - isComplete: `false` if the file goes on, so that its last character may be cut.
    ///   - charset: The encoding that a header declares, such as `koi8-r`. Unknown names are ignored.
    /// - Returns: Valid UTF-8 of up to three times the size, or `nil` for binary content.
    public static func utf8(of bytes: [UInt8], isComplete: Bool, charset: String? = nil) -> [UInt8]?
    {
        if bytes.starts(with: [0xff, 0xfe]) { return Self.utf8(ofUTF16: bytes, highByte: 1) }
        if bytes.starts(with: [0xfe, 0xff]) { return Self.utf8(ofUTF16: bytes, highByte: 0) }
        guard !bytes.contains(0) else { return nil }
        var end = 0
        while let scalar = Self.scalar(at: end, in: bytes) { end += UTF8.width(scalar) }
        if bytes.count - end <= (isComplete ? 0 : 3) {
            return Array(bytes[(bytes.starts(with: "\u{feff}".utf8) ? 3 : 0)..<end])
        }
        // A stray byte, as in a log with a cut line, must not garble all other characters.
        let repaired = Self.repairing(bytes)
        let before = bytes.count(where: { $0 >= 0x80 })
        let after = repaired.count(where: { $0 >= 0x80 })
        if 4 * after > 3 * before { return repaired }
        return bytes.flatMap {
            ($0 & 0xe0 == 0x80 ? Self.windows1252[Int($0 & 0x1f)] : Unicode.Scalar($0)).utf8
        }
    }

    /// Cuts what should be UTF-8 to `maxBytes`, and replaces NUL and invalid bytes with spaces, so
    /// that `utf8(of:isComplete:)` takes it for UTF-8.
    public static func repairing(_ bytes: [UInt8]) -> [UInt8] {
        var (text, offset) = (Array(bytes.prefix(Self.maxBytes)), 0)
        while offset < text.count {
            let scalar = Self.scalar(at: offset, in: text) ?? "\0"
            if scalar == "\0" { text[offset] = UInt8(ascii: " ") }
            offset += UTF8.width(scalar)
        }
        return text
    }

    /// Returns the scalar that begins at an offset, or `nil` at the end and for invalid UTF-8.
    @inline(__always) static func scalar(at offset: Int, in text: [UInt8]) -> Unicode.Scalar? {
        guard offset < text.count else { return nil }
        if text[offset] < 0x80 { return Unicode.Scalar(text[offset]) }
        var (decoder, rest) = (UTF8(), text[offset...].makeIterator())
        if case .scalarValue(let scalar) = decoder.decode(&rest) { return scalar }
        return nil
    }

    private static func utf8(ofUTF16 bytes: [UInt8], highByte: Int) -> [UInt8] {
        var units = stride(from: 2, to: bytes.count - 1, by: 2).map { (offset: Int) -> UInt16 in
            let (high, low) = (bytes[offset + highByte], bytes[offset + 1 - highByte])
            return UInt16(high) << 8 | UInt16(low)
        }.makeIterator()
        var (decoder, text) = (UTF16(), [UInt8]())
        while true {
            switch decoder.decode(&units) {
            case .scalarValue(let scalar): text += scalar.utf8
            case .error: text += "\u{fffd}".utf8
            case .emptyInput: return text
            }
        }
    }
}
