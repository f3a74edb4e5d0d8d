/// The forms of a text's words, in one buffer. None of them has case or accents.
///
/// A word has its folded spelling, then its English stem, and then its stems in other languages.
/// Most stems are a beginning of the folded word, and share its bytes. So "Häusern" adds "hausern",
/// to which the forms of 7, 7 and 4 bytes refer.
struct FormList {
    struct Form {
        private let start: UInt32
        private let sizeBytes: UInt16
        /// The language of a stem. A folded word has none.
        let language: Language?

        init(_ range: Range<Int>, in language: Language?) {
            (self.start, self.sizeBytes) = (UInt32(range.lowerBound), UInt16(range.count))
            self.language = language
        }

        /// Where it is in `bytes`.
        var range: Range<Int> { Int(self.start)..<Int(self.start) + Int(self.sizeBytes) }
    }

    var bytes: [UInt8] = []
    var forms: [Form] = []

    /// Adds bytes to which no form refers yet, and returns where they are.
    mutating func append(_ bytes: [UInt8]) -> Range<Int> {
        self.bytes += bytes
        return self.bytes.count - bytes.count..<self.bytes.count
    }

    /// Returns where in `bytes` the stem of a word from there is, after adding it if necessary.
    mutating func stem(
        of word: Range<Int>, _ key: StemCache.Key?, in language: Language,
        using stemmers: inout Stemmers
    ) -> Range<Int> {
        let edit = stemmers.edit(of: self.bytes.span.extracting(word), key, in: language)
        let kept = word.dropLast(edit.droppedBytes)
        if edit.suffix.isEmpty { return kept }
        return self.append(Array(self.bytes[kept]) + edit.suffix)
    }
}

extension Span<UInt8> {
    /// Returns whether two ranges have the same bytes.
    @inline(__always) func hasSameBytes(in first: Range<Int>, and second: Range<Int>) -> Bool {
        self.extracting(first).hasSameBytes(as: self.extracting(second))
    }

    /// Compares without the reference counting of slices, which would cost more than a word does.
    @inline(__always) func hasSameBytes(as other: Span<UInt8>) -> Bool {
        guard self.count == other.count else { return false }
        for offset in self.indices where self[offset] != other[offset] { return false }
        return true
    }
}
