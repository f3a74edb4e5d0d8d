// The normal forms of Unicode are in the standard library, and public only to packages that ask for them.
@_spi(_Unicode) internal import Swift

/// Decides which names are one name in a drive. Edges and clients must agree on it.
package enum FoldedName {
    /// The UTF-8 of a name, a path or a part of one, after NFC (Unicode Standard Annex #15) and simple case folding.
    package static func of(_ text: String) -> [UInt8] {
        if text.utf8.allSatisfy({ $0 < 0x80 }) {
            return text.utf8.map { (0x41...0x5a).contains($0) ? $0 | 0x20 : $0 }
        }
        var folded = String.UnicodeScalarView()
        for scalar in text._nfc { folded.append(Self.fold(scalar)) }
        var key = String.UnicodeScalarView()
        for scalar in String(folded)._nfc { key.append(scalar) }
        return Array(String(key).utf8)
    }

    /// Simple case folding: the small letter of the capital one, where each is one character.
    private static func fold(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        let capital = Self.only(scalar.properties.uppercaseMapping) ?? scalar
        return Self.only(capital.properties.lowercaseMapping) ?? capital
    }

    private static func only(_ text: String) -> Unicode.Scalar? {
        text.unicodeScalars.count == 1 ? text.unicodeScalars.first : nil
    }
}
