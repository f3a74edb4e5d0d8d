import Primitives

/// Divides UTF-8 into words, in linear time. Invalid bytes separate words.
struct Tokenizer: ~Copyable {
    struct Word {
        let range: Range<Int>
        /// Whether it is one character of a script without spaces, such as Chinese or Thai.
        let isIdeograph: Bool
        let isASCII: Bool
    }

    /// What a word is compared by. None of it has case or accents.
    ///
    /// It shares the tokenizer's buffer. Keeping it, or a slice of it, beyond the next call of
    /// `forms(of:)` therefore costs a copy of that buffer.
    struct Forms {
        fileprivate let list: FormList
        fileprivate let indices: Range<Int>

        var folded: ArraySlice<UInt8> { self.bytes(at: self.indices.lowerBound) }
        /// The English stem.
        var term: ArraySlice<UInt8> { self.bytes(at: self.indices.lowerBound + 1) }
        /// The stems in other languages.
        var stems: some Collection<Stem> {
            self.indices.dropFirst(2).lazy.map {
                Stem(language: self.list.forms[$0].language, bytes: self.bytes(at: $0))
            }
        }

        private func bytes(at index: Int) -> ArraySlice<UInt8> {
            self.list.bytes.padded[self.list.forms[index].range]
        }
    }

    struct Stem: Hashable {
        let language: Language?
        var bytes: ArraySlice<UInt8>
    }

    private enum Kind {
        case separator, alphanumeric, ideograph
        /// It continues a word, but doesn't begin one.
        case mark
        /// Like a mark, but no part of the term: a soft hyphen, joiner or variation selector.
        case invisible
    }

    /// Longer words are compared by their beginning.
    private static let maxWordBytes = 64
    /// Prose has about one distinct word for so many bytes, and longer texts have fewer.
    private static let bytesPerWord = 16
    private static let maxExpectedWords = 8 << 10
    /// Beyond this many forms, `list` and `words` start over.
    private static let maxListedForms = 128 << 10
    /// Lets a short text, such as that of a search, have any characters.
    private static let extraFoldedBytes = 4 << 10
    /// Multiplying a byte by this repeats it eight times.
    private static let eachByte: UInt64 = 0x0101_0101_0101_0101

    let text: WordBuffer
    private var offset = 0
    /// How many more bytes folding may produce. A text of U+FDFA grows elevenfold, and a mebibyte
    /// of it would take ten seconds. No language grows more than Korean, to three times its size.
    private var foldedBytesLeft: Int
    private let languages: [Language]
    let isBasic: Bool
    var stemmers = Stemmers()
    /// The forms of the words so far.
    private(set) var list = FormList()
    /// The words in `list`, as they are spelled. Most words repeat, and each is folded and stemmed
    /// only once.
    private var words = TermSet(expectedCount: 0)
    /// The index in `list` after the last form of each of `words`.
    private var formEnds: [UInt32] = []

    /// - Parameters:
    ///   - languages: Those in which to stem words in Latin script, besides English.
    ///   - isBasic: Whether to follow the rules of `Words.basicTerms`.
    init(_ text: ArraySlice<UInt8>, languages: [Language] = [], isBasic: Bool = false) {
        self.text = WordBuffer(text)
        self.foldedBytesLeft = 3 * text.count + Self.extraFoldedBytes
        self.languages = languages
        self.isBasic = isBasic
    }

    /// Returns the next word, or `nil` at the end of the text, or once it has grown too much.
    mutating func next() -> Word? {
        var end = self.offset
        defer { self.offset = end }
        while end < self.text.count, self.foldedBytesLeft > 0 {
            let (start, first) = (end, self.character(at: end))
            end += first.width
            guard first.kind == .alphanumeric || first.kind == .ideograph else { continue }
            var isASCII = first.width == 1
            while true {
                if first.kind == .alphanumeric { end = self.endOfASCIIWord(at: end) }
                let (kind, width) = self.character(at: end)
                if kind == .separator || kind == .ideograph { break }
                if kind == .alphanumeric, first.kind == .ideograph { break }
                (end, isASCII) = (end + width, false)
            }
            return Word(range: start..<end, isIdeograph: first.kind == .ideograph, isASCII: isASCII)
        }
        return nil
    }

    mutating func forms(of word: Word) -> Forms {
        let indices = self.listForms(of: word).indices
        return Forms(list: self.list, indices: indices)
    }

    /// Returns where a word's forms are in `list` until the next call, and whether it is known that
    /// an earlier call has returned them.
    mutating func listForms(of word: Word) -> (indices: Range<Int>, isRepeated: Bool) {
        if self.formEnds.isEmpty || self.list.forms.count > Self.maxListedForms {
            let count = min(self.text.count / Self.bytesPerWord, Self.maxExpectedWords)
            (self.words, self.formEnds, self.list) = (TermSet(expectedCount: count), [], FormList())
        }
        let index = self.words.insert(word.range, of: self.text)
        let isRepeated = index < self.formEnds.count
        if !isRepeated {
            self.appendForms(of: word)
            self.formEnds.append(UInt32(self.list.forms.count))
        }
        let first = index == 0 ? 0 : self.formEnds[index - 1]
        return (Int(first)..<Int(self.formEnds[index]), isRepeated)
    }

    private mutating func appendForms(of word: Word) {
        let spelling = word.isASCII ? nil : self.spelling(of: word.range)
        let start = self.list.bytes.count
        if let spelling {
            _ = self.list.bytes.append(contentsOf: FoldedName.withoutAccents(spelling))
        } else {
            // ASCII has only case to lose. Digits have this bit already.
            let kept = word.range.clamped(to: 0..<word.range.lowerBound + Self.maxWordBytes)
            self.list.bytes.append(kept, of: self.text, setting: 0x20 * Self.eachByte)
        }
        let folded = start..<self.list.bytes.count
        let initial = folded.isEmpty ? nil : PlainText.scalar(at: start, in: self.list.bytes.padded)
        self.foldedBytesLeft -= folded.count
        let term = self.stemmers.stem(of: folded, in: &self.list.bytes, language: .english)
        self.list.forms.append(FormList.Form(folded, in: nil))
        self.list.forms.append(FormList.Form(term, in: .english))
        let languages = self.isBasic ? [] : Language.applying(to: initial, in: self.languages)
        guard !languages.isEmpty else { return }
        // Fold only after stemming, because suffixes such as "ación" and "ый" need their accents.
        var source = folded
        if let spelling {
            source = self.list.bytes.append(
                contentsOf: FoldedName.normalized(spelling.lowercased()))
        }
        for language in languages {
            var stem = self.stemmers.stem(of: source, in: &self.list.bytes, language: language)
            let beginning = folded.clamped(to: start..<start + stem.count)
            // Folding is slow, and mostly a stem is the beginning of a word without accents.
            if stem == beginning
                || self.list.bytes.hasBytes(in: stem, as: beginning, of: self.list.bytes)
            {
                stem = beginning
            } else {
                let spelled = String(repairing: self.list.bytes.padded[stem])
                stem = self.list.bytes.append(contentsOf: FoldedName.withoutAccents(spelled))
            }
            // Turkish takes some words for nothing but suffixes.
            self.list.forms.append(FormList.Form(stem.isEmpty ? folded : stem, in: language))
        }
    }

    /// Returns the beginning of a word, without its invisible characters.
    private func spelling(of word: Range<Int>) -> String {
        var (visible, offset) = ([UInt8](), word.lowerBound)
        visible.reserveCapacity(Self.maxWordBytes)
        while offset < word.upperBound, visible.count < Self.maxWordBytes {
            let (kind, width) = self.character(at: offset)
            if kind != .invisible { visible += self.text.padded[offset..<offset + width] }
            offset += width
        }
        return String(repairing: visible)
    }

    /// Returns the first offset from `start` on whose byte isn't alphanumeric ASCII.
    @inline(__always) private func endOfASCIIWord(at start: Int) -> Int {
        let (each, tops) = (Self.eachByte, 0x80 * Self.eachByte)
        var offset = start
        while true {
            // This tests 8 bytes at once. Adding 0x80 - x to a byte of 7 bits sets its top bit if
            // it is at least x, and never carries into the next.
            let bytes = self.text.number(at: offset)
            let (seven, lower) = (bytes & ~tops, bytes & ~tops | 0x20 * each)
            let digits = (seven &+ (0x80 - 0x30) * each) & ~(seven &+ (0x80 - 0x3a) * each)
            let alphabetic = (lower &+ (0x80 - 0x61) * each) & ~(lower &+ (0x80 - 0x7b) * each)
            let others = (~(digits | alphabetic) | bytes) & tops
            if others != 0 { return offset + others.trailingZeroBitCount / 8 }
            offset += 8
        }
    }

    /// Returns a separator at the end of the text, since the padding is zero.
    @inline(__always) private func character(at offset: Int) -> (kind: Kind, width: Int) {
        let byte = self.text.padded[offset]
        guard byte < 0x80 else { return self.wideCharacter(at: offset) }
        return ((byte | 0x20) &- 0x61 < 26 || byte &- 0x30 < 10 ? .alphanumeric : .separator, 1)
    }

    @inline(never) private func wideCharacter(at offset: Int) -> (kind: Kind, width: Int) {
        guard let scalar = PlainText.scalar(at: offset, in: self.text.padded) else {
            return (.separator, 1)
        }
        switch scalar.value {
        // Thai, Lao, Burmese and Khmer. Their marks stay with the character before them.
        case 0xe00...0xeff, 0x1000...0x109f, 0x1780...0x17ff:
            let kind = Self.kind(of: scalar)
            return (kind == .alphanumeric && !self.isBasic ? .ideograph : kind, UTF8.width(scalar))
        default: return (Self.kind(of: scalar), UTF8.width(scalar))
        }
    }

    private static func kind(of scalar: Unicode.Scalar) -> Kind {
        switch scalar.value {
        // Latin, Greek and Cyrillic. Looking up a category takes longer than the rest of a word.
        case 0xc0...0xd6, 0xd8...0xf6, 0xf8...0x2c1, 0x3a3...0x3f5, 0x3f7...0x481:
            return .alphanumeric
        case 0xad, 0x200c, 0x200d, 0x2060, 0xfe00...0xfe0f, 0xe0100...0xe01ef: return .invisible
        // The voicing marks of half-width kana.
        case 0xff9e, 0xff9f: return .mark
        // Han, with the Kangxi radicals that many PDFs have in place of it.
        case 0x2f00...0x2fd5, 0x3005...0x3007, 0x3400...0x4dbf, 0x4e00...0x9fff, 0xf900...0xfaff,
            0x20000...0x3ffff:
            return .ideograph
        // Kana.
        case 0x3041...0x3096, 0x309d...0x309f, 0x30a1...0x30fa, 0x30fc...0x30ff, 0xff66...0xff9d:
            return .ideograph
        default: break
        }
        switch scalar.properties.generalCategory {
        case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter,
            .decimalNumber, .letterNumber:
            return .alphanumeric
        case .nonspacingMark, .spacingMark, .enclosingMark: return .mark
        default: return .separator
        }
    }
}
