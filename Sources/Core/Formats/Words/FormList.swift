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

    var bytes = WordBuffer()
    var forms: [Form] = []
}
