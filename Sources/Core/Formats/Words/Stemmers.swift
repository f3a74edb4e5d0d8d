import CStemmer
import Primitives

/// The stemmers of libstemmer, each created when it is first needed.
struct Stemmers: ~Copyable {
    /// What turns a word into its stem. For "happy", it drops one byte and adds "i".
    struct Edit {
        let droppedBytes: Int
        let suffix: [UInt8]
    }

    private var stemmers = [OpaquePointer?](repeating: nil, count: Language.allCases.count)
    var cache = StemCache()

    deinit {
        for stemmer in self.stemmers { sb_stemmer_delete(stemmer) }
    }

    /// Returns what turns a word in lower case and NFC into its stem.
    ///
    /// - Parameter key: That of the word, which serves for all languages.
    mutating func edit(of word: Span<UInt8>, _ key: StemCache.Key?, in language: Language) -> Edit {
        if let key, let edit = self.cache.find(key, in: language) { return edit }
        let stem = word.withUnsafeBufferPointer { word in
            guard language == .german else { return self.stem(of: word, in: language) }
            return Self.withoutSpelledUmlauts(word).withUnsafeBufferPointer {
                self.stem(of: $0, in: language)
            }
        }
        var kept = 0
        while kept < min(stem.count, word.count), stem[kept] == word[kept] { kept += 1 }
        let edit = Edit(droppedBytes: word.count - kept, suffix: Array(stem[kept...]))
        if let key { self.cache.add(edit, of: key, in: language) }
        return edit
    }

    /// Returns the stemmer's own buffer, which its next word overwrites.
    private mutating func stem(
        of word: UnsafeBufferPointer<UInt8>, in language: Language
    ) -> UnsafeBufferPointer<UInt8> {
        let index = Int(language.rawValue)
        if self.stemmers[index] == nil { self.stemmers[index] = sb_stemmer_new("\(language)", nil) }
        let stemmer = self.stemmers[index]
        invariant(stemmer != nil, "libstemmer has a stemmer for each language")
        let stem = sb_stemmer_stem(stemmer, word.baseAddress, Int32(word.count))
        invariant(stem != nil, "libstemmer has memory for a word")
        return UnsafeBufferPointer(start: stem, count: Int(sb_stemmer_length(stemmer)))
    }

    /// Turns "koeln" into "koln", which is also the stem of "köln". The "ue" in "neue" and "quelle"
    /// is no umlaut.
    private static func withoutSpelledUmlauts(_ word: UnsafeBufferPointer<UInt8>) -> [UInt8] {
        var result: [UInt8] = []
        result.reserveCapacity(word.count)
        for index in word.indices {
            let isUmlaut =
                index > 0 && word[index] == UInt8(ascii: "e")
                && "aou".utf8.contains(word[index - 1])
                && !(index > 1 && "aeiouq".utf8.contains(word[index - 2]))
            if !isUmlaut { result.append(word[index]) }
        }
        return result
    }
}
