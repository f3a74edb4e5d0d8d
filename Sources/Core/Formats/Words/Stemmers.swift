import CStemmer
import Primitives

/// The stemmers of libstemmer, each created when it is first needed.
struct Stemmers: ~Copyable {
    private var stemmers = [OpaquePointer?](repeating: nil, count: Language.allCases.count)

    deinit {
        for stemmer in self.stemmers { sb_stemmer_delete(stemmer) }
    }

    /// Returns the stem of a word in lower case and NFC.
    mutating func stem(of word: [UInt8], in language: Language) -> [UInt8] {
        let index = Int(language.rawValue)
        if self.stemmers[index] == nil { self.stemmers[index] = sb_stemmer_new("\(language)", nil) }
        let stemmer = self.stemmers[index]
        invariant(stemmer != nil, "libstemmer has a stemmer for each language")
        let word = language == .german ? Self.withoutSpelledUmlauts(word) : word
        let stem = sb_stemmer_stem(stemmer, word, Int32(word.count))
        invariant(stem != nil, "libstemmer has memory for a word")
        return Array(UnsafeBufferPointer(start: stem, count: Int(sb_stemmer_length(stemmer))))
    }

    /// Turns "koeln" into "koln", which is also the stem of "köln". The "ue" in "neue" and "quelle"
    /// is no umlaut.
    private static func withoutSpelledUmlauts(_ word: [UInt8]) -> [UInt8] {
        word.indices.filter { index in
            guard index > 0, word[index] == UInt8(ascii: "e"), "aou".utf8.contains(word[index - 1])
            else { return true }
            return index > 1 && "aeiouq".utf8.contains(word[index - 2])
        }.map { word[$0] }
    }
}
