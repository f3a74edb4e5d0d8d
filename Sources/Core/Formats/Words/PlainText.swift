/// Converts the text of files to UTF-8, in linear time.
public enum PlainText {
    /// How much of a file's text is searched.
    public static let maxBytes = 1 << 20

    /// Decodes a text as `DecodedText` does.
    ///
    /// - Parameters:
    ///   - isComplete: `false` if the file goes on, so that its last character may be cut.
    ///   - charset: The encoding that a header declares, such as `koi8-r`. It is ignored if it is
    ///     unknown, or if the bytes don't fit it.
    /// - Returns: Valid UTF-8 of up to three times the size, or `nil` for binary content.
    public static func utf8(of bytes: [UInt8], isComplete: Bool, charset: String? = nil) -> [UInt8]?
    {
        let declared = charset.flatMap { TextEncoding(label: $0.utf8) }
        return DecodedText(bytes, isComplete: isComplete, hint: declared.map { .declared($0) })?
            .utf8
    }

    /// Cuts what should be UTF-8 to `maxBytes`, and replaces NUL and invalid bytes with spaces.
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
        let first = text[offset]
        if first < 0x80 { return Unicode.Scalar(first) }
        // The standard library's decoder would need a slice, and its reference counting.
        let width = (~first).leadingZeroBitCount
        guard width >= 2, width <= 4, offset + width <= text.count else { return nil }
        var value = UInt32(first & (0x7f >> width))
        for index in offset + 1..<offset + width {
            guard UTF8.isContinuation(text[index]) else { return nil }
            value = value << 6 | UInt32(text[index] & 0x3f)
        }
        // This refuses surrogates, numbers beyond Unicode, and overlong forms (RFC 3629 §3).
        guard let scalar = Unicode.Scalar(value), UTF8.width(scalar) == width else { return nil }
        return scalar
    }

    /// Returns whether a text has a byte. Unlike the loop of `contains`, this one is vectorized.
    static func has(_ byte: UInt8, in text: [UInt8]) -> Bool {
        text.reduce(UInt8.max) { min($0, $1 ^ byte) } == 0
    }
}
