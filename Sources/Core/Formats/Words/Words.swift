/// The terms under which search indexes a text. See ops/design/search.md.
///
/// A word has three kinds of term, all without case and accents. "Häusern" in a German text has:
///
/// - its English stem, "hausern", which is also its basic term;
/// - its stem in the text's other languages, "haus";
/// - some of its beginnings, "haus" and "hauser".
///
/// The kinds aren't kept apart, because they often coincide, which saves space.
/// Stored filters depend on them, so a change requires raising `Coverage.textRevision`.
public enum Words {
    /// The lengths of the indexed beginnings, in scalars. A search looks for the longest that its
    /// word has. All lengths would take twice the space, and shorter beginnings match too much.
    private static let prefixLengths = [4, 6, 8, 11, 15]
    /// Prose has about one term for so many bytes, and longer texts have fewer.
    private static let bytesPerTerm = 4
    private static let maxExpectedTerms = 16 << 10

    /// Returns the distinct terms of UTF-8 in order of appearance. A character of a script without
    /// spaces is a term, alone and with the one before it.
    public static func terms(in text: [UInt8], using stems: inout StemCache) -> TermList {
        var tokenizer = Tokenizer(text, languages: Language.detect(in: text))
        swap(&tokenizer.stemmers.cache, &stems)
        let terms = Self.terms(from: &tokenizer, sizeBytes: text.count)
        swap(&tokenizer.stemmers.cache, &stems)
        return terms
    }

    /// Returns the terms that are in the filters that release 0.2.0 has stored: only English stems,
    /// and Thai undivided.
    public static func basicTerms(in text: [UInt8]) -> [[UInt8]] {
        var tokenizer = Tokenizer(text, isBasic: true)
        return Self.terms(from: &tokenizer, sizeBytes: text.count).map { Array($0) }
    }

    /// Returns terms of which a text has at least one if it has the word in any form, or with
    /// `asPrefix`, a word that begins with it.
    static func alternatives(for forms: Tokenizer.Forms, asPrefix: Bool) -> [[UInt8]] {
        var terms = TermSet(expectedCount: forms.stems.count)
        terms.insert(forms.term)
        for stem in forms.stems { terms.insert(stem.dropFirst()) }
        if asPrefix, let prefix = Self.longestPrefix(of: forms.folded) { terms.insert(prefix) }
        return terms.terms.map { Array($0) }
    }

    /// Returns whether a folded word finds the words that begin with it. One with digits doesn't:
    /// "user1" isn't "user10", and the beginnings of the numbers in a log would fill its filter.
    static func canBePrefix(_ word: ArraySlice<UInt8>) -> Bool {
        !word.contains(where: Self.isDigit) && Self.longestPrefix(of: word) != nil
    }

    private static func longestPrefix(of word: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        var longest: ArraySlice<UInt8>?
        Self.forEachPrefix(of: word) { longest = $0 }
        return longest
    }

    private static func forEachPrefix(
        of word: ArraySlice<UInt8>, _ body: (ArraySlice<UInt8>) -> Void
    ) {
        var length = 0
        for end in word.indices {
            if Self.isDigit(word[end]) { break }
            guard end + 1 == word.endIndex || !UTF8.isContinuation(word[end + 1]) else { continue }
            length += 1
            if Self.prefixLengths.contains(length) { body(word[...end]) }
        }
    }

    private static func isDigit(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "0") < 10 }

    private static func terms(from tokenizer: inout Tokenizer, sizeBytes: Int) -> TermList {
        var terms = TermSet(
            expectedCount: min(sizeBytes / Self.bytesPerTerm, Self.maxExpectedTerms))
        // While `followsIdeograph`, `pair` is the term of the previous word.
        var (pair, followsIdeograph) = ([UInt8](), false)
        while let word = tokenizer.next() {
            let (forms, isRepeated) = tokenizer.forms(of: word)
            if !isRepeated {
                terms.insert(forms.term)
                if !word.isIdeograph, !tokenizer.isBasic {
                    for stem in forms.stems { terms.insert(stem.dropFirst()) }
                    Self.forEachPrefix(of: forms.folded) { terms.insert($0) }
                }
            }
            if word.isIdeograph {
                pair += forms.term
                if followsIdeograph { terms.insert(pair[...]) }
                pair.removeFirst(pair.count - forms.term.count)
            }
            followsIdeograph = word.isIdeograph
        }
        return terms.terms
    }
}
