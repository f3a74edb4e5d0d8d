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
    private static let maxCommonWordBytes = 7

    /// The common words by their `key`, with the `bit` of each language that has them. It is a hash
    /// table with linear probing, because a `Dictionary` would take longer than finding the words.
    private static let commonWordTable: [(key: UInt64, languages: UInt16)] = {
        var table = [(key: UInt64, languages: UInt16)](repeating: (0, 0), count: 1 << 10)
        for language in Language.allCases {
            for word in language.commonWords.splitBytes(separator: " ") {
                let bytes = Array(word.utf8)
                let key = Language.key(of: bytes.span)
                let position = Language.position(of: key, in: table)
                table[position] = (key, table[position].languages | language.bit)
            }
        }
        return table
    }()

    private var bit: UInt16 { 1 << self.rawValue }

    /// Frequent words that are rare in English and in source code. A word that is frequent in
    /// several languages is listed for each.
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
        var tokenizer = Tokenizer(Array(text.prefix(Self.sampleBytes)))
        // For each common word in the text, the languages that have it.
        var evidence: [UInt16] = []
        let table = Self.commonWordTable
        while let word = tokenizer.next() {
            guard word.range.count <= Self.maxCommonWordBytes else { continue }
            let key = Self.key(of: text.span.extracting(word.range))
            let languages = table[Self.position(of: key, in: table)].languages
            if languages != 0 { evidence.append(languages) }
        }
        func count(_ language: Language) -> Int { evidence.count { $0 & language.bit != 0 } }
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
            evidence.removeAll { $0 & best.language.bit != 0 }
        }
        return found
    }

    /// Returns the bytes of a word, of which there are 1 to `maxCommonWordBytes`, as a number.
    private static func key(of word: Span<UInt8>) -> UInt64 {
        var key = UInt64(word[0])
        // A capital may begin a sentence, but on its own it is an initial or a variable.
        if word.count > 1, key < 0x80 { key |= 0x20 }
        for offset in 1..<word.count { key = key << 8 | UInt64(word[offset]) }
        return key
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
