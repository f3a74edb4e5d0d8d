import CUTF8Proc

/// The key under which a drive compares names, ignoring case and Unicode normalization.
///
/// Rows store this key, so the result for a given name must never change. Edges and clients must
/// agree on it.
public enum FoldedName {
    /// Returns the UTF-8 of a name or path after NFC (Unicode Standard Annex #15) and simple case
    /// folding.
    public static func of(_ text: String) -> [UInt8] {
        if text.utf8.allSatisfy({ $0 < 0x80 }) {
            return text.utf8.map { (0x41...0x5a).contains($0) ? $0 | 0x20 : $0 }
        }
        // The second NFC is needed because folding can leave a pair that composes. "J" with a
        // combining caron has no composed form, but "j" with one becomes U+01F0.
        let folded = String(String.UnicodeScalarView(Self.nfc(text).map(Self.fold)))
        return Self.utf8(of: Self.nfc(folded))
    }

    /// Returns the UTF-8 of a name or path after NFC, with its case unchanged.
    public static func normalized(_ text: String) -> [UInt8] {
        text.utf8.allSatisfy { $0 < 0x80 } ? Array(text.utf8) : Self.utf8(of: Self.nfc(text))
    }

    /// Returns the UTF-8 of a name as search compares it: after NFKD and full case folding, and
    /// without diacritics. Stored word filters depend on it, so a change needs a new index.
    public static func withoutAccents(_ text: String) -> [UInt8] {
        guard text.utf8.contains(where: { $0 >= 0x80 }) else { return Self.of(text) }
        let options = UTF8PROC_DECOMPOSE.rawValue | UTF8PROC_COMPAT.rawValue
        var plain: [Unicode.Scalar] = []
        plain.reserveCapacity(text.utf8.count)
        for value in Self.decompose(text, options | UTF8PROC_CASEFOLD.rawValue) {
            guard let scalar = Unicode.Scalar(UInt32(value)) else { continue }
            switch scalar {
            // Accents, and the optional vowel marks of Hebrew and Arabic.
            case "\u{300}"..."\u{36f}", "\u{591}"..."\u{5bd}", "\u{5c1}"..."\u{5c2}",
                "\u{64b}"..."\u{65f}":
                break
            // Characters that Unicode doesn't decompose, as they are typed on other keyboards.
            case "æ": plain += ["a", "e"]
            case "œ": plain += ["o", "e"]
            case "đ", "ð": plain.append("d")
            case "ı": plain.append("i")
            case "ł": plain.append("l")
            case "ø": plain.append("o")
            case "’": plain.append("'")
            default: plain.append(scalar)
            }
        }
        return Self.utf8(of: plain)
    }

    private static func utf8(of scalars: [Unicode.Scalar]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(2 * scalars.count)
        for scalar in scalars { UTF8.encode(scalar) { bytes.append($0) } }
        return bytes
    }

    private static func nfc(_ text: String) -> [Unicode.Scalar] {
        // utf8proc 2.8 drops U+11A7 after a Hangul syllable. It combines with nothing.
        guard text.unicodeScalars.contains("\u{11A7}") else { return Self.compose(text) }
        return text.unicodeScalars.split(separator: "\u{11A7}", omittingEmptySubsequences: false)
            .map { Self.compose(String($0)) }.joined(separator: ["\u{11A7}"]).map(\.self)
    }

    private static func compose(_ text: String) -> [Unicode.Scalar] {
        let options = UTF8PROC_STABLE.rawValue | UTF8PROC_COMPOSE.rawValue
        var scalars = Self.decompose(text, options)
        let count = utf8proc_normalize_utf32(&scalars, scalars.count, utf8proc_option_t(options))
        return scalars.prefix(count).compactMap { Unicode.Scalar(UInt32($0)) }
    }

    /// Gives the result of `utf8proc_decompose`, which takes quadratic time to sort the marks.
    private static func decompose(_ text: String, _ options: UInt32) -> [Int32] {
        var scalars: [Int32] = []
        scalars.reserveCapacity(text.utf8.count)
        var marks: [(order: Int16, scalar: Int32)] = []
        func appendMarks() {
            guard !marks.isEmpty else { return }
            // The sort is stable, as canonical ordering requires.
            marks.sort { $0.order < $1.order }
            for mark in marks { scalars.append(mark.scalar) }
            marks.removeAll(keepingCapacity: true)
        }
        var parts = [Int32](repeating: 0, count: 64)
        for scalar in text.unicodeScalars {
            let count = utf8proc_decompose_char(
                Int32(scalar.value), &parts, parts.count, utf8proc_option_t(options), nil)
            invariant(parts.indices.contains(count), "a scalar decomposes into at most 18")
            for part in parts[..<count] {
                let order = utf8proc_get_property(part).pointee.combining_class
                if order == 0 {
                    appendMarks()
                    scalars.append(part)
                } else {
                    marks.append((order, part))
                }
            }
        }
        appendMarks()
        return scalars
    }

    /// Maps to upper case and back to lower case, skipping mappings to several characters.
    ///
    /// Lower case alone would keep apart characters that share their upper case, such as the Greek
    /// "σ" and "ς". "ß" stays as it is, since its upper case is "SS".
    private static func fold(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        let upper = Self.only(scalar.properties.uppercaseMapping) ?? scalar
        return Self.only(upper.properties.lowercaseMapping) ?? upper
    }

    private static func only(_ text: String) -> Unicode.Scalar? {
        text.unicodeScalars.count == 1 ? text.unicodeScalars.first : nil
    }
}
