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
        fileprivate let list: TermList
        fileprivate let indices: Range<Int>

        var folded: ArraySlice<UInt8> { self.list[self.indices.lowerBound] }
        /// The English stem.
        var term: ArraySlice<UInt8> { self.list[self.indices.lowerBound + 1] }
        /// The stems in other languages, each after the raw value of its `Language`.
        var stems: Slice<TermList> { self.list[self.indices.dropFirst(2)] }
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
    /// The forms of the words so far, in the order of the properties of `Forms`.
    private var list = TermList()
    /// Recent words by their hash, with their indices in `list`. Most words repeat, and folding
    /// takes about 1 µs per byte. It is empty until the first call of `forms(of:)`.
    private var cache: [(range: Range<Int>, forms: Range<Int>)] = []
    /// Buffers that every word reuses.
    private var folded: [UInt8] = []
    private var stem: [UInt8] = []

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
        while self.offset < self.text.count, self.foldedBytesLeft > 0 {
            let (start, first) = (self.offset, self.character(at: self.offset))
            self.offset += first.width
            guard first.kind == .alphanumeric || first.kind == .ideograph else { continue }
            while true {
                let (kind, width) = self.character(at: self.offset)
                if kind == .separator || kind == .ideograph { break }
                if kind == .alphanumeric, first.kind == .ideograph { break }
                self.offset += width
            }
            return Word(range: start..<self.offset, isIdeograph: first.kind == .ideograph)
        }
        return nil
    }

    /// Returns a word's forms, and whether it is known that an earlier call has returned them.
    mutating func forms(of word: Word) -> (forms: Forms, isRepeated: Bool) {
        if self.cache.isEmpty || self.list.count > Self.maxListedForms {
            let count = min(self.text.count / 4 + 1, Self.maxCachedWords)
            self.cache = Array(repeating: (0..<0, 0..<0), count: count)
            self.list = TermList()
        }
        let bytes = self.text[word.range]
        let index = Int(StableHash.of(bytes) % UInt64(self.cache.count))
        let isRepeated = self.text[self.cache[index].range] == bytes
        if !isRepeated {
            let first = self.list.count
            self.listForms(of: bytes)
            self.cache[index] = (word.range, first..<self.list.count)
        }
        return (Forms(list: self.list, indices: self.cache[index].forms), isRepeated)
    }

    private mutating func listForms(of word: ArraySlice<UInt8>) {
        let spelling = word.allSatisfy { $0 < 0x80 } ? nil : self.spelling(of: word)
        self.folded.removeAll(keepingCapacity: true)
        if let spelling {
            self.folded += FoldedName.withoutAccents(spelling)
        } else {
            // ASCII has only case to lose. Digits have this bit already.
            for byte in word.prefix(Self.maxWordBytes) { self.folded.append(byte | 0x20) }
        }
        self.foldedBytesLeft -= self.folded.count
        self.list.append(self.folded[...])
        self.stemmers.stem(of: self.folded, in: .english, into: &self.stem)
        self.list.append(self.stem[...])
        let languages = self.isBasic ? [] : Language.applying(to: self.folded, in: self.languages)
        guard !languages.isEmpty else { return }
        // Fold only after stemming, because suffixes such as "ación" and "ый" need their accents.
        let lowercase = spelling.map { FoldedName.normalized($0.lowercased()) } ?? self.folded
        for language in languages {
            self.stemmers.stem(of: lowercase, in: language, into: &self.stem)
            // Folding is slow, and mostly a stem is the beginning of a word without accents.
            if !self.folded.starts(with: self.stem) {
                self.stem = FoldedName.withoutAccents(String(repairing: self.stem))
            }
            // Turkish takes some words for nothing but suffixes.
            let stem = self.stem.isEmpty ? self.folded : self.stem
            self.list.append(stem[...], after: language.rawValue)
        }
    }

    /// Returns the beginning of a word, without its invisible characters.
    private func spelling(of word: ArraySlice<UInt8>) -> String {
        var (visible, offset) = ([UInt8](), word.startIndex)
        visible.reserveCapacity(Self.maxWordBytes)
        while offset < word.endIndex, visible.count < Self.maxWordBytes {
            let (kind, width) = self.character(at: offset)
            if kind != .invisible { visible += word[offset..<offset + width] }
            offset += width
        }
        return String(repairing: visible)
    }

    @inline(__always) private func character(at offset: Int) -> (kind: Kind, width: Int) {
        guard let scalar = PlainText.scalar(at: offset, in: self.text) else {
            return (.separator, 1)
        }
        switch scalar.value {
        case 0x61...0x7a, 0x41...0x5a, 0x30...0x39: return (.alphanumeric, 1)
        case 0..<0x80: return (.separator, 1)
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
