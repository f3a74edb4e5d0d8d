import Primitives

/// Divides UTF-8 into words, in linear time. Invalid bytes separate words.
struct Tokenizer: ~Copyable {
    struct Word {
        let range: Range<Int>
        /// Whether it is one character of a script without spaces, such as Chinese or Thai.
        let isIdeograph: Bool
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
            self.list.bytes[self.list.forms[index].range]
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
    private static let maxCachedWords = 16 << 10
    /// Beyond this many forms, `list` and `cache` start over.
    private static let maxListedForms = 128 << 10
    /// Lets a short text, such as that of a search, have any characters.
    private static let extraFoldedBytes = 4 << 10

    private let text: [UInt8]
    private var offset = 0
    /// How many more bytes folding may produce. A text of U+FDFA grows elevenfold, and a mebibyte
    /// of it would take ten seconds. No language grows more than Korean, to three times its size.
    private var foldedBytesLeft: Int
    private let languages: [Language]
    let isBasic: Bool
    var stemmers = Stemmers()
    /// The forms of the words so far.
    private(set) var list = FormList()
    /// Recent words by their hash, with their indices in `list`. Most words repeat, and folding
    /// takes about 1 µs per byte. It is empty until the first call of `listForms(of:)`.
    private var cache: [(range: Range<Int>, forms: Range<Int>)] = []

    /// - Parameters:
    ///   - languages: Those in which to stem words in Latin script, besides English.
    ///   - isBasic: Whether to follow the rules of `Words.basicTerms`.
    init(_ text: [UInt8], languages: [Language] = [], isBasic: Bool = false) {
        self.text = text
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
            while true {
                let (kind, width) = self.character(at: end)
                if kind == .separator || kind == .ideograph { break }
                if kind == .alphanumeric, first.kind == .ideograph { break }
                end += width
            }
            return Word(range: start..<end, isIdeograph: first.kind == .ideograph)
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
        if self.cache.isEmpty || self.list.forms.count > Self.maxListedForms {
            let count = min(self.text.count / 4 + 1, Self.maxCachedWords)
            self.cache = Array(repeating: (0..<0, 0..<0), count: count)
            self.list = FormList()
        }
        let hash = self.text.span.extracting(word.range).withUnsafeBufferPointer {
            StableHash.of($0)
        }
        let index = Int(hash % UInt64(self.cache.count))
        let cached = self.cache[index]
        if self.text.span.hasSameBytes(in: cached.range, and: word.range) {
            return (cached.forms, true)
        }
        let first = self.list.forms.count
        self.appendForms(of: word.range)
        self.cache[index] = (word.range, first..<self.list.forms.count)
        return (first..<self.list.forms.count, false)
    }

    private mutating func appendForms(of word: Range<Int>) {
        let spelling = word.allSatisfy { self.text[$0] < 0x80 } ? nil : self.spelling(of: word)
        let start = self.list.bytes.count
        if let spelling {
            self.list.bytes += FoldedName.withoutAccents(spelling)
        } else {
            // ASCII has only case to lose. Digits have this bit already.
            for offset in word.prefix(Self.maxWordBytes) {
                self.list.bytes.append(self.text[offset] | 0x20)
            }
        }
        let folded = start..<self.list.bytes.count
        let initial = PlainText.scalar(at: start, in: self.list.bytes)
        self.foldedBytesLeft -= folded.count
        var (source, key) = (folded, StemCache.Key(self.list.bytes.span.extracting(folded)))
        let term = self.list.stem(of: source, key, in: .english, using: &self.stemmers)
        self.list.forms.append(FormList.Form(folded, in: nil))
        self.list.forms.append(FormList.Form(term, in: .english))
        let languages = self.isBasic ? [] : Language.applying(to: initial, in: self.languages)
        guard !languages.isEmpty else { return }
        // Fold only after stemming, because suffixes such as "ación" and "ый" need their accents.
        if let spelling {
            source = self.list.append(FoldedName.normalized(spelling.lowercased()))
            key = StemCache.Key(self.list.bytes.span.extracting(source))
        }
        for language in languages {
            var stem = self.list.stem(of: source, key, in: language, using: &self.stemmers)
            let beginning = folded.prefix(stem.count)
            // Folding is slow, and mostly a stem is the beginning of a word without accents.
            if stem == beginning || self.list.bytes.span.hasSameBytes(in: stem, and: beginning) {
                stem = beginning
            } else {
                let spelled = String(repairing: self.list.bytes[stem])
                stem = self.list.append(FoldedName.withoutAccents(spelled))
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
            if kind != .invisible { visible += self.text[offset..<offset + width] }
            offset += width
        }
        return String(repairing: visible)
    }

    @inline(__always) private func character(at offset: Int) -> (kind: Kind, width: Int) {
        let byte = offset < self.text.count ? self.text[offset] : 0
        guard byte < 0x80 else { return self.wideCharacter(at: offset) }
        return ((byte | 0x20) &- 0x61 < 26 || byte &- 0x30 < 10 ? .alphanumeric : .separator, 1)
    }

    @inline(never) private func wideCharacter(at offset: Int) -> (kind: Kind, width: Int) {
        guard let scalar = PlainText.scalar(at: offset, in: self.text) else {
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
