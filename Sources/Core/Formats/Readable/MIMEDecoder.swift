import Primitives

/// Decodes the transfer encodings, charsets and encoded words of one file (RFC 2045, 2047, 2231).
struct MIMEDecoder {
    /// The part of a header that is searched for parameters.
    private static let maxParameterBytes = 4_096
    private static let maxPieces = 32

    /// Opening a converter costs far more than a short word does. Once these are used up, the rest
    /// of the file is read as UTF-8.
    private var conversionsLeft = 4_096
    /// A conversion may triple a text, which this allows once for a whole file. An encoded word is
    /// converted again after its header, and would otherwise grow ninefold.
    private var growthBytesLeft = 2 * PlainText.maxBytes

    /// Converts text to valid UTF-8. Without a charset, the encoding is guessed.
    mutating func utf8(of bytes: [UInt8], charset: String?) -> [UInt8] {
        // Programs declare ASCII by default, whatever they send. ISO-2022-JP has seven bits too.
        let charset = charset?.lowercased() == "us-ascii" ? nil : charset
        if charset == nil, bytes.allSatisfy({ $0 < 0x80 && $0 != 0x1b && $0 != 0 }) { return bytes }
        self.conversionsLeft -= 1
        guard self.conversionsLeft >= 0, 2 * bytes.count <= self.growthBytesLeft,
            let text = PlainText.utf8(of: bytes, isComplete: true, charset: charset)
        else { return PlainText.repairing(bytes) }
        self.growthBytesLeft -= max(text.count - bytes.count, 0)
        return text
    }

    /// Converts a header's value to valid UTF-8, and decodes words such as `=?koi8-r?B?5MEh?=`.
    mutating func text(ofHeader value: [UInt8]) -> [UInt8] {
        var rest = self.utf8(of: value, charset: nil)[...]
        // Programs divide a character between two words, so neighbors are converted together.
        var (text, pending, charset) = ([UInt8](), [UInt8](), String?.none)
        while true {
            let next = pending.isEmpty ? rest : rest.drop { $0 <= 0x20 }
            let word = Self.encodedWord(at: next)
            if !pending.isEmpty, word?.charset != charset {
                text += self.utf8(of: pending, charset: charset)
                pending = []
            }
            if let word {
                pending += word.bytes
                (charset, rest) = (word.charset, next[word.end...])
            } else if let byte = rest.popFirst() {
                text.append(byte)
            } else {
                // An encoded line break could forge the next header.
                return text.map { max($0, 0x20) }
            }
        }
    }

    /// Returns a parameter that may be encoded, and divided into `name*0*`, `name*1*` and so on.
    mutating func text(of name: String, in parameters: HeaderParameters) -> [UInt8]? {
        var pieces = parameters["\(name)*"].map { [$0] } ?? []
        while pieces.count < Self.maxPieces,
            let piece = parameters["\(name)*\(pieces.count)*"]
                ?? parameters["\(name)*\(pieces.count)"]
        {
            pieces.append(piece)
        }
        if pieces.isEmpty { return parameters[name].map { self.text(ofHeader: Array($0.utf8)) } }
        let joined = Array(pieces.joined().utf8)
        let parts = joined.split(
            separator: UInt8(ascii: "'"), maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3 else { return self.text(ofHeader: joined) }
        let bytes = Self.quotedPrintable(parts[2], escape: UInt8(ascii: "%"))
        return self.utf8(of: bytes, charset: String(repairing: parts[0])).map { max($0, 0x20) }
    }

    static func parameters(_ value: ArraySlice<UInt8>) -> HeaderParameters {
        HeaderParameters(String(repairing: value.prefix(Self.maxParameterBytes)))
    }

    /// Decodes quoted-printable. An escape without hexadecimal digits stands for itself.
    static func quotedPrintable(_ encoded: ArraySlice<UInt8>, escape: UInt8 = UInt8(ascii: "="))
        -> [UInt8]
    {
        var (rest, bytes) = (encoded, [UInt8]())
        while let byte = rest.popFirst() {
            let end = byte == escape ? rest.drop { $0 <= 0x20 && $0 != 0x0a } : rest
            if byte == escape, end.isEmpty || end.first == 0x0a {
                rest = end.dropFirst()
            } else if byte == escape, let high = rest.first.flatMap(Hex.digit),
                let low = rest.dropFirst().first.flatMap(Hex.digit)
            {
                bytes.append(high << 4 | low)
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte)
            }
        }
        return bytes
    }

    /// Decodes base64. Unlike `Base64`, it skips other characters, and goes on after padding.
    static func base64(_ encoded: ArraySlice<UInt8>) -> [UInt8] {
        var (bytes, value, bits) = ([UInt8](), 0, 0)
        for digit in encoded {
            if digit == UInt8(ascii: "=") { bits = 0 }
            guard let six = Self.base64Values[Int(digit)] else { continue }
            (value, bits) = ((value & 0xff) << 6 | six, bits + 6)
            guard bits >= 8 else { continue }
            bits -= 8
            bytes.append(UInt8(truncatingIfNeeded: value >> bits))
        }
        return bytes
    }

    private static let base64Values: [Int?] = (0...UInt8.max).map {
        Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8).firstIndex(
            of: $0)
    }

    private static func encodedWord(at text: ArraySlice<UInt8>) -> (
        charset: String, bytes: [UInt8], end: Int
    )? {
        guard text.first == UInt8(ascii: "="), text.starts(with: "=?".utf8) else { return nil }
        let parts = text.split(
            separator: UInt8(ascii: "?"), maxSplits: 4, omittingEmptySubsequences: false)
        guard parts.count == 5, parts[4].first == UInt8(ascii: "="), parts[2].count == 1,
            let kind = parts[2].lowercased.first, "bq".utf8.contains(kind)
        else { return nil }
        let spaced = parts[3].map { $0 == UInt8(ascii: "_") ? 0x20 : $0 }[...]
        return (
            String(repairing: parts[1].prefix { $0 != UInt8(ascii: "*") }.lowercased),
            kind == UInt8(ascii: "b") ? Self.base64(parts[3]) : Self.quotedPrintable(spaced),
            parts[4].startIndex + 1
        )
    }
}
