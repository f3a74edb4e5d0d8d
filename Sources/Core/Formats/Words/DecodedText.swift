import CUchardet
import Primitives

/// The text of a file, and the encoding that it was read in.
///
/// This is the only place that decides an encoding. See ops/design/encodings.md for the order of
/// the evidence. It takes tens of milliseconds for a MiB, so it must not run on an event loop.
public struct DecodedText: Sendable, Equatable {
    /// Why the encoding was used.
    public enum Source: String, Sendable { case mark, chosen, declared, guessed }

    /// What is known about the encoding besides the bytes.
    public enum Hint: Sendable, Equatable {
        /// A user's choice for these bytes.
        case chosen(TextEncoding)
        /// A user's choice for another version of the file, which may have been converted since.
        case inherited(TextEncoding)
        /// The `charset` of a header.
        case declared(TextEncoding)
    }

    /// How much uchardet reads. Its time is linear in that, and its memory is constant.
    private static let maxSampleBytes = 32 << 10
    /// How much ASCII before and after other bytes is part of the sample.
    private static let contextBytes = 64
    /// How far a declaration is looked for, as in HTML's prescan, and UTF-16 without a mark.
    private static let headBytes = 1_024
    private static let marks: [(bytes: [UInt8], encoding: TextEncoding)] = [
        ([0xef, 0xbb, 0xbf], .utf8), ([0xff, 0xfe], .utf16LE), ([0xfe, 0xff], .utf16BE),
    ]

    public let encoding: TextEncoding
    public let source: Source
    /// Valid UTF-8 of up to three times the size, without a byte order mark.
    public let utf8: [UInt8]
    /// Whether any U+FFFD in the text stands for invalid bytes.
    let hasInvalidBytes: Bool

    /// Decodes the beginning of a file, or returns `nil` for binary content.
    ///
    /// - Parameter isComplete: `false` if the file goes on, so that its last character may be cut.
    public init?(_ bytes: [UInt8], isComplete: Bool, hint: Hint? = nil) {
        guard let text = Self.decide(bytes, isComplete, hint), !PlainText.has(0, in: text.utf8)
        else { return nil }
        self = text
    }

    private init(
        _ decoded: (text: [UInt8], errors: Int), _ encoding: TextEncoding, _ source: Source
    ) {
        (self.utf8, self.encoding, self.source) = (decoded.text, encoding, source)
        self.hasInvalidBytes = decoded.errors > 0
    }

    /// Returns the bytes after the byte order mark, or all of them if there is none.
    public static func droppingMark(from bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        bytes.dropFirst(Self.marks.first { bytes.starts(with: $0.bytes) }?.bytes.count ?? 0)
    }

    private static func decide(_ bytes: [UInt8], _ isComplete: Bool, _ hint: Hint?) -> Self? {
        if let mark = Self.marks.first(where: { bytes.starts(with: $0.bytes) }) {
            let rest = Array(bytes.dropFirst(mark.bytes.count))
            return Self(mark.encoding.decode(rest, isComplete: isComplete), mark.encoding, .mark)
        }
        if case .chosen(let encoding) = hint {
            return Self(encoding.decode(bytes, isComplete: isComplete), encoding, .chosen)
        }
        // Without a check for overflow, this loop is vectorized.
        let upperCount = bytes.reduce(0) { $0 &+ Int($1 >> 7) }
        // A stray byte, as in a log with a cut line, must not garble all other characters.
        func attempt(_ encoding: TextEncoding?, _ source: Source) -> Self? {
            guard let encoding else { return nil }
            let (text, errors) = encoding.decode(bytes, isComplete: isComplete)
            guard errors == 0 || 4 * errors < upperCount else { return nil }
            return Self((text, errors), encoding, source)
        }
        if case .declared(let encoding) = hint, let text = attempt(encoding, .declared) {
            return text
        }
        if let text = attempt(Self.unmarkedUTF16(in: bytes), .guessed) { return text }
        guard !PlainText.has(0, in: bytes) else { return nil }
        let unicode = attempt(.utf8, .guessed)
        // The file may have been converted to UTF-8 since the user chose an encoding for another
        // version. So that choice applies only if the bytes aren't UTF-8, or are all ASCII.
        if case .inherited(let encoding) = hint, !encoding.isUTF16,
            unicode == nil || upperCount == 0, let text = attempt(encoding, .chosen)
        {
            return text
        }
        if let text = attempt(Self.declaration(in: bytes), .declared) { return text }
        // ISO-2022-JP has only seven bits, so it is valid UTF-8 too.
        if upperCount == 0, PlainText.has(0x1b, in: bytes),
            bytes[...].containsBytes([0x1b, 0x24, 0x42])
        {
            return attempt(TextEncoding(label: "iso-2022-jp".utf8), .guessed) ?? unicode
        }
        return unicode ?? attempt(Self.guess(bytes), .guessed)
            ?? Self(TextEncoding.windows1252.decode(bytes), .windows1252, .guessed)
    }

    /// Recognizes UTF-16 by the zeros in its ASCII characters. Tables of small numbers have those
    /// too, but also control characters.
    private static func unmarkedUTF16(in bytes: [UInt8]) -> TextEncoding? {
        let count = min(bytes.count, Self.headBytes) / 2
        return [TextEncoding.utf16LE, .utf16BE].first { encoding in
            let high = encoding == .utf16LE ? 1 : 0
            let ascii = (0..<count).filter { bytes[2 * $0 + high] == 0 }
                .map { bytes[2 * $0 + 1 - high] }
            return ascii.count >= max(4, count / 8)
                && ascii.allSatisfy { $0 >= 0x20 || [0x09, 0x0a, 0x0d].contains($0) }
        }
    }

    /// Returns the encoding in an XML declaration or in an HTML `meta` element.
    private static func declaration(in bytes: [UInt8]) -> TextEncoding? {
        let visible = bytes.prefix(Self.headBytes).lazy.filter { $0 > 0x20 }
        // Markdown or a program that only quotes such an element doesn't begin with one.
        guard visible.first == UInt8(ascii: "<") else { return nil }
        let head = Array(visible)[...].lowercased
        for tag in head.split(separator: UInt8(ascii: "<")) {
            let isXML = tag.starts(with: "?xml".utf8)
            let key = (isXML ? "encoding=" : "charset=").utf8
            guard isXML || tag.starts(with: "meta".utf8),
                let start = tag.indices.first(where: { tag[$0...].starts(with: key) })
            else { continue }
            let label = tag[(start + key.count)...].split { "\"';>".utf8.contains($0) }.first
            // What could be read as ASCII isn't UTF-16, whatever it says.
            return TextEncoding(label: label ?? []).flatMap { $0.isUTF16 ? nil : $0 }
        }
        return nil
    }

    /// Asks uchardet about the bytes beyond ASCII and their surroundings, wherever they are.
    private static func guess(_ bytes: [UInt8]) -> TextEncoding? {
        var (sample, taken) = ([UInt8](), 0)
        for offset in bytes.indices where bytes[offset] >= 0x80 {
            guard sample.count < Self.maxSampleBytes else { break }
            let end = min(offset + Self.contextBytes, bytes.count)
            sample += bytes[max(taken, offset - Self.contextBytes)..<end]
            taken = end
        }
        guard let detector = uchardet_new() else { return nil }
        defer { uchardet_delete(detector) }
        let characters = sample.map { CChar(truncatingIfNeeded: $0) }
        guard uchardet_handle_data(detector, characters, characters.count) == 0 else { return nil }
        uchardet_data_end(detector)
        guard let name = uchardet_get_charset(detector) else { return nil }
        let length = (0..<TextEncoding.maxNameBytes).first { name[$0] == 0 } ?? 0
        let encoding = TextEncoding(label: UnsafeRawBufferPointer(start: name, count: length))
        // uchardet often takes Western text with few accents for one of these two. Real text in
        // them uses the bytes below 0xa0, where Western text has little but punctuation.
        guard encoding?.name == "ibm852" || encoding?.name == "x-mac-ce" else { return encoding }
        let usesLowRange = sample.contains {
            (0x86...0x90).contains($0) || (0x98...0x9f).contains($0)
        }
        return usesLowRange ? encoding : nil
    }
}
