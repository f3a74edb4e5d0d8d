import Primitives

/// A language whose word forms search knows. The names are those of libstemmer's algorithms.
///
/// A word can't simply be stemmed in all languages: Italian would make "rate" find "rats", and a
/// filter would grow with each language. So a text has only those whose common words it uses.
///
/// `bit` and the entries of `StemCache` have space for 16 languages.
enum Language: UInt8, CaseIterable {
    case english, german, french, spanish, italian, portuguese, dutch, swedish, norwegian, danish
    case finnish, hungarian, romanian, turkish
    /// These are recognized by the script of each word.
    case russian, greek

    /// The languages in Latin script. English isn't listed, since it applies to every text.
    static let latin = Language.allCases.filter { $0 != .english && !$0.commonWords.isEmpty }

    /// How much of a text decides its languages.
    private static let sampleBytes = 64 << 10
    private static let maxPerText = 2
    /// A text up to this size has all languages, unless it has `minEvidence` common words of one.
    private static let shortTextBytes = 2 << 10
    private static let minEvidence = 3
    /// A language needs at least one common word for so many of the leading language's.
    private static let maxLead = 8

    /// The common words by their `key`, with the `bit` of each language that has them. It is a hash
    /// table with linear probing, because a `Dictionary` would take longer than finding the words.
    private static let commonWordTable: [(key: UInt64, languages: UInt16)] = {
        var table = [(key: UInt64, languages: UInt16)](repeating: (0, 0), count: 1 << 10)
        for language in Language.allCases {
            for word in language.commonWords.splitBytes(separator: " ") {
                let bytes = WordBuffer(ArraySlice(word.utf8))
                let key = Language.key(of: 0..<bytes.count, in: bytes)
                let position = Language.position(of: key, in: table)
                table[position] = (key, table[position].languages | language.bit)
            }
        }
        return table
    }()

    private var bit: UInt16 { 1 << self.rawValue }

    /// Frequent words that are rare in English and in source code. A word that is frequent in
    /// several languages is listed for each. None has more than 7 bytes.
    private var commonWords: String {
        switch self {
        case .english: "the and of to with that this from are you"
        case .german: "der die das und ist nicht mit für von den ein eine sie zu auf wir im"
        case .french: "le la les des et est une du pour dans que qui pas sur vous au"
        case .spanish: "el la los las del que y una por para con es se su"
        case .italian: "il la di che è della una per con del gli sono le alla"
        case .portuguese: "que não uma para com da dos das em é ao se um por"
        case .dutch: "het een van niet dat voor zijn met op te die je wij"
        case .swedish: "och att är det som för inte på av till med ett den jag"
        case .norwegian: "og er det som ikke på av til med å den jeg ble har"
        case .danish: "og er det som ikke på af til med der den jeg blev har"
        case .finnish: "ja ei että oli ovat tai kun jos myös mutta ole tämä voi"
        case .hungarian: "az és hogy nem egy meg vagy van csak volt ez"
        case .romanian: "și şi în cu nu este pentru că din pe să sau"
        case .turkish: "ve bir bu için ile olarak değil çok daha veya gibi"
        case .russian, .greek: ""
        }
    }

    /// Returns the languages in `latin` that a text seems to have, besides English.
    static func detect(in text: [UInt8]) -> [Language] {
        var tokenizer = Tokenizer(text.prefix(Self.sampleBytes))
        let table = Self.commonWordTable
        // Other words are counted at empty positions, which is faster than leaving them out.
        var counts = [Int32](repeating: 0, count: table.count)
        while let word = tokenizer.next() {
            counts[Self.position(of: Self.key(of: word.range, in: tokenizer.text), in: table)] += 1
        }
        // For each common word in the text, the languages that have it, and how often it occurs.
        var evidence: [(languages: UInt16, count: Int)] = []
        for position in table.indices where table[position].languages != 0 && counts[position] > 0 {
            evidence.append((table[position].languages, Int(counts[position])))
        }
        func count(_ language: Language) -> Int {
            evidence.reduce(0) { $0 + ($1.languages & language.bit != 0 ? $1.count : 0) }
        }
        let lead = Self.allCases.map(count).max() ?? 0
        if lead < Self.minEvidence, text.count <= Self.shortTextBytes { return Self.latin }
        var found: [Language] = []
        while found.count < Self.maxPerText,
            let best = Self.latin.map({ (language: $0, count: count($0)) }).max(by: {
                $0.count < $1.count
            }),
            best.count > 0, best.count * Self.maxLead >= lead
        {
            found.append(best.language)
            // Otherwise "der" and "den" would make every German text Danish as well.
            evidence.removeAll { $0.languages & best.language.bit != 0 }
        }
        return found
    }

    /// Returns the first 8 bytes of a word as a number.
    @inline(__always) private static func key(of word: Range<Int>, in text: borrowing WordBuffer)
        -> UInt64
    {
        let key = text.block(of: word).low
        // A capital may begin a sentence, but on its own it is an initial or a variable.
        return word.count > 1 && key & 0x80 == 0 ? key | 0x20 : key
    }

    /// Returns where a key is in the table of common words, or else belongs.
    private static func position(of key: UInt64, in table: [(key: UInt64, languages: UInt16)])
        -> Int
    {
        var position = Int(truncatingIfNeeded: StableHash.mix(key)) & (table.count - 1)
        while table[position].key != 0, table[position].key != key {
            position = (position + 1) & (table.count - 1)
        }
        return position
    }

    /// Returns the languages in which to stem a folded word, given its first scalar and the
    /// languages of its text.
    static func applying(to initial: Unicode.Scalar?, in latin: [Language]) -> [Language] {
        switch initial?.value ?? 0 {
        case 0x61...0x7a, 0xc0...0x24f: latin
        case 0x370...0x3ff: [.greek]
        case 0x400...0x4ff: [.russian]
        default: []
        }
    }
}
