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

    /// Returns the distinct terms of UTF-8 in order of appearance. A character of a script without
    /// spaces is a term, alone and with the one before it.
    public static func terms(in text: [UInt8]) -> [[UInt8]] {
        Self.terms(from: Tokenizer(text, languages: Language.detect(in: text))) { forms in
            forms.stems.map { Array($0.dropFirst()) } + Self.prefixes(of: forms.folded)
        }
    }

    /// Returns the terms that are in the filters that release 0.2.0 has stored: only English stems,
    /// and Thai undivided.
    public static func basicTerms(in text: [UInt8]) -> [[UInt8]] {
        Self.terms(from: Tokenizer(text, isBasic: true)) { _ in [] }
    }

    /// Returns terms of which a text has at least one if it has the word in any form, or with
    /// `asPrefix`, a word that begins with it.
    static func alternatives(for forms: Tokenizer.Forms, asPrefix: Bool) -> [[UInt8]] {
        var terms = [forms.term] + forms.stems.map { Array($0.dropFirst()) }
        if asPrefix { terms += Self.prefixes(of: forms.folded).suffix(1) }
        var seen: Set<[UInt8]> = []
        return terms.filter { seen.insert($0).inserted }
    }

    /// Returns whether a folded word finds the words that begin with it. One with digits doesn't:
    /// "user1" isn't "user10", and the beginnings of the numbers in a log would fill its filter.
    static func canBePrefix(_ word: [UInt8]) -> Bool {
        !word.contains(where: Self.isDigit) && !Self.prefixes(of: word).isEmpty
    }

    private static func prefixes(of word: [UInt8]) -> [[UInt8]] {
        var (prefixes, length) = ([[UInt8]](), 0)
        for end in word.indices {
            if Self.isDigit(word[end]) { break }
            guard end + 1 == word.count || !UTF8.isContinuation(word[end + 1]) else { continue }
            length += 1
            if Self.prefixLengths.contains(length) { prefixes.append(Array(word[...end])) }
        }
        return prefixes
    }

    private static func isDigit(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "0") < 10 }

    private static func terms(
        from tokenizer: consuming Tokenizer, adding others: (Tokenizer.Forms) -> [[UInt8]]
    ) -> [[UInt8]] {
        var (terms, seen) = ([[UInt8]](), Set<[UInt8]>())
        func add(_ term: [UInt8]) {
            if seen.insert(term).inserted { terms.append(term) }
        }
        var ideograph: [UInt8]?
        while let word = tokenizer.next() {
            let (forms, isRepeated) = tokenizer.forms(of: word)
            if !isRepeated {
                add(forms.term)
                if !word.isIdeograph { others(forms).forEach(add) }
            }
            if word.isIdeograph, let ideograph { add(ideograph + forms.term) }
            ideograph = word.isIdeograph ? forms.term : nil
        }
        return terms
    }
}
