import CStemmer
import Formats
import Primitives
import Testing

struct StemmingTests {
    /// Those of Snowball's English algorithm, and some that it doesn't have.
    private static let suffixes = """
        s sses ied ies eed eedly ed edly ing ingly y tional enci anci abli entli izer ization \
        ation ator alism aliti fulness ousli iviti bli ogi li alize icate ical ful ness ative \
        al ance er ic able ant ement ent ism ate ous ive ize sion e ll ogist ship ward 7 2027 s1 x
        """.splitBytes(separator: " ")

    private func terms(in text: String, using stems: inout StemCache) -> [[UInt8]] {
        Words.terms(in: Array(text.utf8), using: &stems).map { Array($0) }
    }

    /// Returns the terms of English words, with a call of libstemmer for each.
    private func plainTerms(of words: [String]) -> [[UInt8]] {
        let stemmer = sb_stemmer_new("english", nil)
        defer { sb_stemmer_delete(stemmer) }
        var (terms, seen) = ([[UInt8]](), Set<[UInt8]>())
        for word in words {
            let bytes = Array(word.lowercased().utf8.prefix(64))
            let stem = sb_stemmer_stem(stemmer, bytes, Int32(bytes.count))
            let count = Int(sb_stemmer_length(stemmer))
            let beforeDigit = bytes.prefix { $0 > UInt8(ascii: "9") }
            var forms = [Array(UnsafeBufferPointer(start: stem, count: count))]
            for length in [4, 6, 8, 11, 15] where length <= beforeDigit.count {
                forms.append(Array(bytes.prefix(length)))
            }
            for form in forms where seen.insert(form).inserted { terms.append(form) }
        }
        return terms
    }

    @Test(arguments: [1, 2] as [UInt64])
    func `English words have the terms of a plain reference`(seed: UInt64) {
        var state = seed << 32
        func pick<Element>(_ choices: [Element]) -> Element {
            state += 1
            return choices[Int(StableHash.mix(state) % UInt64(choices.count))]
        }
        let syllables = ["ban", "Az", "y", "rel", "Zo", "ta", "hop", "09", "abcdefghijklmnop"]
        let separators = [" ", "\n  ", "@", "[", "`", "{", "/", ":", "\u{7f}", "\0", "—"]
        var (words, text) = ([String](), "")
        for _ in 0..<1_500 {
            let root: String = (0..<pick([0, 1, 2, 2, 3, 6])).map { _ in pick(syllables) }.joined()
            // The article keeps the text from having another language.
            for word in ["the", root + String(pick(Self.suffixes))] {
                words.append(word)
                text += pick(separators) + word
            }
        }
        let expected = self.plainTerms(of: words)
        var stems = StemCache()
        // The second time, most stems come from the cache.
        for _ in 0..<2 {
            let isSame = self.terms(in: text, using: &stems) == expected
            #expect(isSame)
        }
    }

    @Test func `a text stems each word once, and only if it has an English ending`() {
        let line = "the walruses and 2027 dog of user17 running happy internationalizations\n"
        let text = String(repeating: line, count: 20)
        var stems = StemCache()
        _ = self.terms(in: text, using: &stems)
        #expect(stems.missCount == 5)
        // The last word is too long for the cache.
        _ = self.terms(in: text, using: &stems)
        #expect(stems.missCount == 6)
    }

    @Test func `words that occur once don't push an earlier one out of the cache`() {
        var stems = StemCache()
        let (known, rare) = ("walruses and of to", (0..<20_000).map { "w\($0)s" })
        for text in [known, rare.joined(separator: " "), known] {
            _ = self.terms(in: text, using: &stems)
        }
        #expect(stems.missCount == 1 + rare.count)
    }
}
