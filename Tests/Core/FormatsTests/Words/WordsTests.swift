import Formats
import Primitives
import Testing

struct WordsTests {
    /// A text with all languages. Many of its stems aren't beginnings of their words, and its last
    /// words are just short enough for a `StemCache`, and too long.
    private static let irregular = """
        Happy dying hoping skies Koeln Schlueter neue Quelle Häusern chevaux heureuses canción \
        kitabı leri ağacı házak almát книги ανθρώπων abcdefghijklmno internationalizations
        """

    private func terms(in text: [UInt8]) -> [[UInt8]] {
        var stems = StemCache()
        return Words.terms(in: text, using: &stems).map { Array($0) }
    }

    /// Returns the snippet with its matches in brackets, and checks that a filter would pass.
    private func search(_ query: String, in text: some Sequence<UInt8>) -> String? {
        let (query, text) = (WordQuery(query), Array(text))
        guard let pieces = query.snippet(in: text) else { return nil }
        let terms = Set(self.terms(in: text))
        #expect(query.alternatives.allSatisfy { !terms.isDisjoint(with: $0) })
        return pieces.enumerated().map { $0 % 2 == 0 ? $1 : "[\($1)]" }.joined()
    }

    /// If this fails with a new libstemmer or utf8proc, stored filters no longer find those words.
    @Test func `terms and filters stay as they are stored`() {
        let text = "Invoices invoice Straße ÉTÉ cœur Ёлки added university organization 東京 x_1"
        let terms = "invoic strass ete coeur елки ad univers organ 東 京 東京 x 1"
        #expect(
            Array(Words.basicTerms(in: Array(text.utf8)).joined(separator: [32]))
                == Array(terms.utf8))
        let mixed = self.terms(in: Array("Die Häusern und der книги ข้าว user1234".utf8))
        let all = "die hausern haus hauser und der книги книг ข้ า ข้า ว าว user1234 user"
        #expect(Array(mixed.joined(separator: [32])) == Array(all.utf8))
        #expect(Words.basicTerms(in: Array("ข้าว".utf8)) == [Array("ข้าว".utf8)])
        let irregular = self.terms(in: Array(Self.irregular.utf8))
        #expect(irregular.count == 76)
        #expect(StableHash.of(irregular.joined(separator: [32])) == 0x2a1b_91ed_441c_4fc0)
        #expect(StableHash.of(WordFilter(tokens: [1, 2], salt: 3).bytes) == 0x3d08_52e8_8089_9006)
    }

    @Test func `a cache of stems changes no term, and stops growing`() {
        let text = Array(Self.irregular.utf8)
        // The cache learns the stems of a word in one language after another.
        let (english, german) = (text + " the and of".utf8, text + " die das und".utf8)
        let many = (0..<UInt64(20_000)).map { String(StableHash.mix($0) >> 24, radix: 36) }
        let long = Array(many.joined(separator: " ").utf8)
        var stems = StemCache()
        for text in [english, german, text, text, english, long, long, text] {
            let terms: [[UInt8]] = Words.terms(in: text, using: &stems).map { Array($0) }
            let isSame = terms == self.terms(in: text) && Set(terms).count == terms.count
            #expect(isSame)
        }
        #expect(stems.sizeBytes == StemCache.maxBytes)
    }

    @Test(arguments: [
        ("invoice", "Two [INVOICES], one [invoice]."), ("user1 will", "[Will] [user1] or user2?"),
        ("tl072", "a [TL072]"), ("cafe", "ß 👩‍👩‍👧 ❤️[Café] [cafe\u{301}]"), ("STRASSE", "[Straße]"),
        ("office", "[oﬃce]"), ("invoice", "[in\u{ad}voice]²"), ("елки", "[Ёлки]"),
        ("foo_bar", "foo [foo.bar]"), ("\"a a b\"", "a a a a a [a a b]"),
        ("„red car“ old", "[old] red [red cars]"), ("\"red car", "car [red car]"),
        ("b \"a b c\"", "[a b c]"), ("\"physics\"", "[physical]"), ("野 雄", "[野]比大[雄]"),
        ("pdf", "[PDF]文件"), ("PDF文件", "这是[PDF文件]。"), ("ガス", "都市[ｶﾞｽ]とカス"),
        ("日本", "[\u{2f47}本]語"), ("葛城", "[葛\u{e0100}城]市"), ("किताब", "यह [किताब] है"),
    ])
    func `a snippet is the original text with its matches marked`(query: String, marked: String) {
        #expect(self.search(query, in: marked.utf8.filter { !"[]".utf8.contains($0) }) == marked)
    }

    @Test(arguments: [
        ("Rechnung", "Ihre [Rechnungsnummer] ist 7"), ("Haus", "Die [Häuser] und das [Haus]"),
        ("Häuser", "Das [Haus] ist alt und nicht hoch"),
        ("Bücher", "Das [Buch] ist alt und nicht neu"),
        ("cheval", "Les [chevaux] et le [cheval] du roi"),
        ("chevaux", "Le [cheval] est dans la cour"),
        ("canciones", "La [canción] de los niños y el mar"),
        ("fattura", "Le [fatture] della ditta che paga"),
        ("pagamentos", "O [pagamento] da conta não é para hoje"),
        ("boeken", "Het [boek] van een vriend"), ("bilarna", "Det är [bilen] som inte går"),
        ("bilene", "Det er [bilen] som ikke går"), ("husene", "Det er [huset] der ikke blev solgt"),
        ("talossa", "Tämä ei ole [talon] ovi"), ("házak", "Ez az a [házban] egy szoba"),
        ("facturile", "Aceasta nu este [factura] din mai"),
        ("kitaplar", "Bu bir [kitabı] ve defter"), ("книга", "Новые [книги] и [книгой]"),
        ("красный", "[красного] цвета"), ("άνθρωπος", "των [ανθρώπων]"), ("ΟΔΟΣ", "η [οδός]"),
        ("istanbul", "[İSTANBUL]'da"), ("ISPARTA", "[ısparta]"), ("학교", "[학교에서] 만나요"),
        ("กิน", "เขากำลัง[กิน]ข้าว"), ("ข้าว", "เขากำลังกิน[ข้าว]"), ("Köln", "Grüße aus [Koeln]"),
        ("schlueter", "Frau [Schlüter]"), ("Über", "[Überweisung]"), ("hütte", "Die [Hütten]"),
        ("individuals", "one [individual]"), ("\"alte Haus\"", "Die [alten Häuser] und wir"),
        ("E-Mail", "[E-Mailadresse]"),
    ])
    func `a word finds its forms, and the words that begin with it`(query: String, marked: String) {
        #expect(self.search(query, in: marked.utf8.filter { !"[]".utf8.contains($0) }) == marked)
    }

    @Test func `a text has the word forms of its own languages, unless it is too short to tell`() {
        #expect(self.search("chevaux", in: "cheval".utf8) == "[cheval]")
        #expect(self.search("chevaux", in: "the cheval of this town".utf8) == nil)
        let mixed = "le cheval est dans la cour, und das Buch ist auf dem Tisch"
        #expect(self.search("chevaux Bücher", in: mixed.utf8) != nil)
    }

    @Test(arguments: [
        ("ข่าว", "เขากำลังกินข้าว"), ("\"Rechnung\"", "Die Rechnungsnummer"),
        ("nummer", "Rechnungsnummer"), ("car", "carpet"), ("user1", "user10"), ("2024", "20240131"),
        ("rate", "The rats and the mice of this town"), ("contract", "contrast"),
        ("voice", "invoice"), ("red car", "red bus"), ("\"red car\"", "red old car, car red"),
        ("京都", "東京の都"), ("", "a"), ("\"\" -", "- a"), ("a", ""),
    ])
    func `a text must have every word and phrase`(query: String, text: String) {
        #expect(self.search(query, in: text.utf8) == nil)
    }

    @Test func `words beyond the limit of terms still count`() {
        let words = (0..<70).map { "w\($0)" }.joined(separator: " ")
        #expect(WordQuery(words).terms.count == WordQuery.maxTerms)
        #expect(WordQuery(words).alternatives.joined().count == WordQuery.maxTerms)
        #expect(self.search(words, in: words.utf8) != nil)
        #expect(self.search(words, in: words.utf8.dropLast()) == nil)
    }

    @Test func `the longest phrase is found after a long run of its beginning`() {
        let phrase = String(repeating: "a ", count: 127) + "b"
        let run = String(repeating: "a ", count: 300)
        #expect(self.search("\"\(phrase)", in: (run + "b").utf8) != nil)
        #expect(self.search("\"\(phrase)", in: (run + "c b").utf8) == nil)
    }

    @Test func `a text ends once folding has made it three times longer`() {
        func terms(_ unit: String) -> Int {
            let words = (0..<40).map { "\($0)" + String(repeating: unit, count: 20) }
            return Words.basicTerms(in: Array(words.joined(separator: " ").utf8)).count
        }
        #expect(terms("한") == 40)
        #expect(terms("\u{fdfa}") < 20)
    }

    @Test func `a snippet is one short line`() {
        #expect(self.search("文件", in: "\n文\r\n件\u{1b}\u{202e}\tb\n".utf8) == "[文 件] b")
        func filler(_ count: Int) -> String { String(repeating: "something ", count: count) }
        let text = "\(filler(50))first \(filler(50))last"
        #expect(self.search("last first", in: text.utf8) == "… \(filler(3))[first] \(filler(16))…")
    }

    @Test(arguments: ["\u{301}\u{316}", "\u{1f1e6}", "a", "a ", "語", "\u{ad}"])
    func `a mebibyte of one character gives short terms and snippets`(unit: String) throws {
        let run = String(repeating: unit, count: PlainText.maxBytes / unit.utf8.count)
        let text = Array("start a\(run) end".utf8)
        #expect(Words.basicTerms(in: text).joined().count < 100)
        #expect(self.terms(in: text).joined().count < 300)
        #expect(try #require(self.search("start end", in: text)).utf8.count < 220)
    }

    @Test func `any bytes can be searched and repaired`() {
        let parts =
            ["a", " ", "語", "\u{301}", "\0"].map { Array($0.utf8) } + [[0x80], [0xf0], [0xff]]
        for seed: UInt64 in 0..<200 {
            let text = (0..<seed).flatMap { parts[Int(StableHash.mix(seed << 8 | $0) % 8)] }
            let hasPair = self.terms(in: text).contains(Array("語語".utf8))
            #expect((self.search("語語", in: text) != nil) == hasPair)
            let repaired = PlainText.repairing(text)
            #expect(PlainText.utf8(of: repaired, isComplete: true) == repaired)
        }
    }

    @Test func `only the shortest form of a scalar is valid`() {
        let valid = Array("\u{7f}\u{80}\u{7ff}\u{800}\u{d7ff}\u{ffff}\u{10000}\u{10ffff}".utf8)
        #expect(PlainText.repairing(valid) == valid)
        let invalid: [[UInt8]] = [
            [0x80], [0xc3], [0xc1, 0xbf], [0xe0, 0x9f, 0xbf], [0xed, 0xa0, 0x80], [0xe8, 0xaa],
            [0xf0, 0x8f, 0xbf, 0xbf], [0xf4, 0x90, 0x80, 0x80], [0xf8, 0x88, 0x80, 0x80, 0x80],
        ]
        for bytes in invalid { #expect(PlainText.repairing(bytes) == bytes.map { _ in 0x20 }) }
    }

    @Test(arguments: [1, 500, 40_000] as [UInt64])
    func `a filter passes all of its tokens and few others`(count: UInt64) {
        let tokens = Array(0..<count)
        let filter = WordFilter(tokens: tokens, salt: 1 << 40)
        #expect(filter.mayContain(all: tokens) && filter.bytes.count <= WordFilter.maxBytes)
        #expect((count..<count + 10_000).count { filter.mayContain(all: [0, $0]) } < 40)
        #expect(filter.bytes[8...] != WordFilter(tokens: tokens, salt: 1 << 41).bytes[8...])
        #expect(!WordFilter(bytes: Array(filter.bytes[..<8])).mayContain(all: [0]))
    }
}
