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
    /// Each length is the number of a bit.
    private static let prefixLengths: UInt64 = 1 << 4 | 1 << 6 | 1 << 8 | 1 << 11 | 1 << 15
    /// Prose has about one term for so many bytes, and longer texts have fewer.
    private static let bytesPerTerm = 4
    private static let maxExpectedTerms = 16 << 10

    /// Returns the distinct terms of UTF-8 in order of appearance. A character of a script without
    /// spaces is a term, alone and with the one before it.
    public static func terms(in text: [UInt8], using stems: inout StemCache) -> TermList {
        var tokenizer = Tokenizer(text[...], languages: Language.detect(in: text))
        swap(&tokenizer.stemmers.cache, &stems)
        let terms = Self.terms(from: &tokenizer, sizeBytes: text.count)
        swap(&tokenizer.stemmers.cache, &stems)
        return terms
    }

    /// Returns the terms that are in the filters that release 0.2.0 has stored: only English stems,
    /// and Thai undivided.
    public static func basicTerms(in text: [UInt8]) -> [[UInt8]] {
        var tokenizer = Tokenizer(text[...], isBasic: true)
        return Self.terms(from: &tokenizer, sizeBytes: text.count).map { Array($0) }
    }

    /// Returns terms of which a text has at least one if it has the word in any form, or with
    /// `asPrefix`, a word that begins with it.
    static func alternatives(for forms: Tokenizer.Forms, asPrefix: Bool) -> [[UInt8]] {
        let folded = forms.folded
        var terms = [forms.term] + forms.stems.map(\.bytes)
        let sizes = asPrefix ? Self.prefixSizes(of: folded.span) : 0
        if sizes != 0 { terms.append(folded.prefix(63 - sizes.leadingZeroBitCount)) }
        var seen: Set<ArraySlice<UInt8>> = []
        return terms.filter { seen.insert($0).inserted }.map { Array($0) }
    }

    /// Returns whether a folded word finds the words that begin with it. One with digits doesn't:
    /// "user1" isn't "user10", and the beginnings of the numbers in a log would fill its filter.
    static func canBePrefix(_ word: ArraySlice<UInt8>) -> Bool {
        !word.contains(where: Self.isDigit) && Self.prefixSizes(of: word.span) != 0
    }

    /// Returns a bit for the size in bytes of each indexed beginning, which is at most 60.
    private static func prefixSizes(of word: Span<UInt8>) -> UInt64 {
        var (sizes, lengths) = (UInt64(0), Self.prefixLengths)
        for end in word.indices {
            if Self.isDigit(word[end]) { break }
            guard end + 1 == word.count || !UTF8.isContinuation(word[end + 1]) else { continue }
            lengths >>= 1
            sizes |= (lengths & 1) &<< UInt64(end + 1)
        }
        return sizes
    }

    private static func isDigit(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "0") < 10 }

    private static func terms(from tokenizer: inout Tokenizer, sizeBytes: Int) -> TermList {
        var terms = TermSet(
            expectedCount: min(sizeBytes / Self.bytesPerTerm, Self.maxExpectedTerms))
        // While `followsIdeograph`, `pair` is the term of the previous word.
        var (pair, followsIdeograph) = (WordBuffer(), false)
        while let word = tokenizer.next() {
            let (indices, isRepeated) = tokenizer.listForms(of: word)
            if !isRepeated {
                let isBasic = word.isIdeograph || tokenizer.isBasic
                Self.insert(formsAt: indices, in: tokenizer.list, isBasic: isBasic, into: &terms)
            }
            if word.isIdeograph {
                let term = tokenizer.list.forms[indices.lowerBound + 1].range
                pair.append(term, of: tokenizer.list.bytes)
                if followsIdeograph { terms.insert(0..<pair.count, of: pair) }
                pair.removeAll()
                pair.append(term, of: tokenizer.list.bytes)
            }
            followsIdeograph = word.isIdeograph
        }
        return terms.terms
    }

    /// Inserts a word's terms, or with `isBasic` only its English stem.
    private static func insert(
        formsAt indices: Range<Int>, in list: borrowing FormList, isBasic: Bool,
        into terms: inout TermSet
    ) {
        let folded = list.forms[indices.lowerBound].range
        // A bit for the size of each beginning that is inserted. Most of a word's terms coincide,
        // and this spares looking them up.
        var inserted: UInt64 = 0
        for index in indices.lowerBound
            + 1..<(isBasic ? indices.lowerBound + 2 : indices.upperBound)
        {
            let stem = list.forms[index].range
            let bit: UInt64 = stem.lowerBound == folded.lowerBound ? 1 << stem.count : 0
            if inserted & bit == 0 { terms.insert(stem, of: list.bytes) }
            inserted |= bit
        }
        guard !isBasic else { return }
        var sizes = Self.prefixSizes(of: list.bytes.padded.span.extracting(folded)) & ~inserted
        while sizes != 0 {
            let end = folded.lowerBound + sizes.trailingZeroBitCount
            terms.insert(folded.lowerBound..<end, of: list.bytes)
            sizes &= sizes - 1
        }
    }
}
