import CStemmer
import Primitives

/// The stemmers of libstemmer, each created when it is first needed.
struct Stemmers: ~Copyable {
    /// Describing an enum's case takes reflection, so it is done once.
    private static let names = Language.allCases.map { "\($0)" }
    /// The last one or two bytes of every suffix and exception in Snowball's English algorithm.
    /// For each last byte, there is a bit for the low 5 bits of each byte that may precede it.
    private static let englishSuffixes: [UInt32] = {
        var table = [UInt32](repeating: 0, count: 256)
        for last in "eisy".utf8 { table[Int(last)] = .max }
        for ending in ["al", "ed", "er", "ic", "ll", "ng", "nt", "on", "or", "sm", "ul"] {
            let bytes = Array(ending.utf8)
            table[Int(bytes[1])] |= 1 &<< UInt32(bytes[0])
        }
        return table
    }()

    private var stemmers = [OpaquePointer?](repeating: nil, count: Language.allCases.count)
    /// A copy, because each use of a static property calls the runtime.
    private let englishSuffixes = Self.englishSuffixes
    var cache = StemCache()

    deinit {
        for stemmer in self.stemmers { sb_stemmer_delete(stemmer) }
    }

    /// Returns where in `bytes` the stem of a word from there is, after adding it if necessary.
    ///
    /// - Parameter word: It must be in lower case and NFC.
    mutating func stem(of word: Range<Int>, in bytes: inout WordBuffer, language: Language)
        -> Range<Int>
    {
        // This spares most words of other languages, and keeps a log's numbers out of the cache.
        if language == .english, !self.hasEnglishEnding(word, in: bytes) { return word }
        let key = word.count <= StemCache.maxWordBytes ? bytes.block(of: word) : nil
        if let key, let edit = self.cache.find(key, in: language) {
            let kept = word.lowerBound..<word.upperBound - edit.droppedBytes
            guard let added = edit.addedByte else { return kept }
            bytes.append(key, count: kept.count)
            bytes.append(WordBuffer.Block(low: UInt64(added)), count: 1)
            return bytes.count - kept.count - 1..<bytes.count
        }
        self.cache.missCount += 1
        let stem = bytes.padded.withUnsafeBufferPointer { all in
            let spelled = UnsafeBufferPointer(rebasing: all[word])
            guard language == .german else { return self.stem(of: spelled, in: language) }
            return Self.withoutSpelledUmlauts(spelled).withUnsafeBufferPointer {
                self.stem(of: $0, in: language)
            }
        }
        var kept = 0
        while kept < min(stem.count, word.count), stem[kept] == bytes.padded[word.lowerBound + kept]
        {
            kept += 1
        }
        if let key, stem.count <= kept + 1 {
            let edit = StemCache.Edit(
                droppedBytes: word.count - kept, addedByte: kept < stem.count ? stem[kept] : nil)
            self.cache.add(edit, of: key, in: language)
        }
        return kept == stem.count ? word.lowerBound..<word.lowerBound + kept : bytes.append(stem)
    }

    /// Returns `false` only if a word is its own English stem.
    private func hasEnglishEnding(_ word: Range<Int>, in bytes: borrowing WordBuffer) -> Bool {
        guard word.count >= 2 else { return false }
        let ending = bytes.number(at: word.upperBound - 2)
        let preceding = self.englishSuffixes[Int(ending >> 8 & 0xff)]
        return preceding &>> UInt32(ending & 31) & 1 == 1
    }

    /// Returns the stemmer's own buffer, which its next word overwrites.
    private mutating func stem(
        of word: UnsafeBufferPointer<UInt8>, in language: Language
    ) -> UnsafeBufferPointer<UInt8> {
        let index = Int(language.rawValue)
        if self.stemmers[index] == nil {
            self.stemmers[index] = sb_stemmer_new(Self.names[index], nil)
        }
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
