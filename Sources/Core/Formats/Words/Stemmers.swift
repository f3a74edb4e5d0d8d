import CStemmer
import Primitives

/// The stemmers of libstemmer, each created when it is first needed.
struct Stemmers: ~Copyable {
    private var stemmers = [OpaquePointer?](repeating: nil, count: Language.allCases.count)
    var cache = StemCache()

    deinit {
        for stemmer in self.stemmers { sb_stemmer_delete(stemmer) }
    }

    /// Replaces `result` with the stem of a word in lower case and NFC.
    mutating func stem(of word: [UInt8], in language: Language, into result: inout [UInt8]) {
        result.removeAll(keepingCapacity: true)
        if self.cache.find(word, in: language, appendingTo: &result) { return }
        let index = Int(language.rawValue)
        if self.stemmers[index] == nil { self.stemmers[index] = sb_stemmer_new("\(language)", nil) }
        let stemmer = self.stemmers[index]
        invariant(stemmer != nil, "libstemmer has a stemmer for each language")
        let input = language == .german ? Self.withoutSpelledUmlauts(word) : word
        let stem = sb_stemmer_stem(stemmer, input, Int32(input.count))
        invariant(stem != nil, "libstemmer has memory for a word")
        result += UnsafeBufferPointer(start: stem, count: Int(sb_stemmer_length(stemmer)))
        self.cache.add(result, of: word, in: language)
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
