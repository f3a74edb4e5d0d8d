/// The terms under which search indexes a text. See ops/design/search.md.
///
/// Stored filters depend on them, so a change requires indexing all files again.
public enum Words {
    /// Returns the distinct terms of UTF-8 in order of appearance: the stem of each word, without
    /// case and accents, and each Chinese or Japanese character, alone and with the one before it.
    public static func terms(in text: [UInt8]) -> [[UInt8]] {
        var tokenizer = Tokenizer(text)
        var (terms, seen) = ([[UInt8]](), Set<[UInt8]>())
        func add(_ term: [UInt8]) {
            if seen.insert(term).inserted { terms.append(term) }
        }
        var ideograph: [UInt8]?
        while let word = tokenizer.next() {
            let term = tokenizer.term(of: word)
            add(term)
            if word.isIdeograph, let ideograph { add(ideograph + term) }
            ideograph = word.isIdeograph ? term : nil
        }
        return terms
    }
}
