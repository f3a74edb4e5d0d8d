import Primitives

/// What a search looks for in the text of files.
///
/// It is a list of phrases: what is in quotes, and each other piece between spaces. A phrase
/// matches consecutive words with the same stems, whatever separates them. Without quotes, its last
/// word also matches the words that begin with it.
///
/// All phrases are matched in one pass by the Shift-And algorithm (Baeza-Yates and Gonnet, 1992),
/// in which each of their words has a bit. Comparing them one by one would take the product of the
/// two lengths for a text such as "a a a a".
public struct WordQuery: Sendable {
    public static let maxTerms = 64
    /// Further words are ignored. A text of 255 bytes has no more.
    private static let maxWords = UInt128.bitWidth
    private static let snippetBytes = 200
    /// How much of a snippet may precede the match, which a phone must still show.
    private static let leadBytes = 40

    /// The `Words.basicTerms`, which find the filters that release 0.2.0 has stored: at most
    /// `maxTerms`, and none if there are no words.
    public let terms: [[UInt8]]
    /// Every matching text has one of the `Words.terms` in each of these lists. Together they have
    /// at most `maxTerms`.
    public private(set) var alternatives: [[[UInt8]]] = []
    /// The bits of the words that have each English stem, and each of `Tokenizer.Forms.stems`.
    private var masks: [ArraySlice<UInt8>: UInt128] = [:]
    private var stemMasks: [Tokenizer.Stem: UInt128] = [:]
    /// The folded words that match as beginnings.
    private var prefixes: [(bytes: [UInt8], bit: UInt128)] = []
    /// The bits of the phrases' first and last words.
    private var firstWords: UInt128 = 0
    private var lastWords: UInt128 = 0
    /// The position of each bit's word in its phrase.
    private var offsets: [Int] = []
    /// Whether a wanted word can begin with each byte. Stemming never changes the first one.
    private var initials = (0..<256).map { $0 >= 0x80 }

    /// Parses what a user has typed. An open quote extends to the end.
    public init(_ text: String) {
        var pieces: [(text: [UInt8], isQuoted: Bool)] = [([], false)]
        var isQuoted = false
        for scalar in text.unicodeScalars {
            let isQuote = "\"“”„«»".unicodeScalars.contains(scalar)
            if isQuote { isQuoted.toggle() }
            if isQuote || !isQuoted && scalar.properties.isWhitespace {
                pieces.append(([], isQuoted))
            }
            pieces[pieces.count - 1].text += scalar.utf8
        }
        var seen: Set<[UInt8]> = []
        let terms = pieces.flatMap { Words.basicTerms(in: $0.text) }.filter {
            seen.insert($0).inserted
        }
        self.terms = Array(terms.prefix(Self.maxTerms))
        for piece in pieces { self.add(piece.text, isQuoted: piece.isQuoted) }
    }

    private mutating func add(_ phrase: [UInt8], isQuoted: Bool) {
        var tokenizer = Tokenizer(phrase[...], languages: Language.latin)
        let first = self.offsets.count
        var (next, ideograph) = (tokenizer.next(), [UInt8]?.none)
        while self.offsets.count < Self.maxWords, let word = next {
            let (forms, bit) = (tokenizer.forms(of: word), UInt128(1) << self.offsets.count)
            next = tokenizer.next()
            let isPrefix =
                !isQuoted && next == nil && !word.isIdeograph && Words.canBePrefix(forms.folded)
            self.masks[Array(forms.term)[...], default: 0] |= bit
            for var stem in forms.stems {
                stem.bytes = Array(stem.bytes)[...]
                self.stemMasks[stem, default: 0] |= bit
            }
            if isPrefix { self.prefixes.append((Array(forms.folded), bit)) }
            self.offsets.append(self.offsets.count - first)
            for byte in forms.term.prefix(1) {
                (self.initials[Int(byte)], self.initials[Int(byte & ~0x20)]) = (true, true)
            }
            self.require(oneOf: Words.alternatives(for: forms, asPrefix: isPrefix))
            if word.isIdeograph, let ideograph { self.require(oneOf: [ideograph + forms.term]) }
            ideograph = word.isIdeograph ? Array(forms.term) : nil
        }
        guard self.offsets.count > first else { return }
        self.firstWords |= UInt128(1) << first
        self.lastWords |= UInt128(1) << (self.offsets.count - 1)
    }

    /// Beyond the limit, a word is checked only against the candidates' texts.
    private mutating func require(oneOf terms: [[UInt8]]) {
        let count = self.alternatives.reduce(terms.count) { $0 + $1.count }
        guard count <= Self.maxTerms, !self.alternatives.contains(terms) else { return }
        self.alternatives.append(terms)
    }

    /// Returns the bits of the words that a word of a text matches.
    private func mask(of forms: Tokenizer.Forms) -> UInt128 {
        var mask = self.masks[forms.term] ?? 0
        for stem in forms.stems { mask |= self.stemMasks[stem] ?? 0 }
        for prefix in self.prefixes where forms.folded.starts(with: prefix.bytes) {
            mask |= prefix.bit
        }
        return mask
    }

    /// Returns about 200 bytes of UTF-8 around the first match, as one line.
    ///
    /// - Returns: Pieces that alternate between plain and matching text, and begin and end with
    ///   plain text, which may be empty. `nil` if the text lacks a phrase, or the query has none.
    public func snippet(in text: [UInt8]) -> [String]? {
        let matches = self.firstMatches(in: text)
        guard let first = matches.first else { return nil }
        let window = Self.window(around: first, in: text)
        var bounds = [window.lowerBound]
        for match in matches.map({ $0.clamped(to: window) }) where !match.isEmpty {
            if bounds.count > 1, let end = bounds.last, match.lowerBound <= end {
                bounds[bounds.count - 1] = max(end, match.upperBound)
            } else {
                bounds += [match.lowerBound, match.upperBound]
            }
        }
        bounds.append(window.upperBound)
        var pieces = zip(bounds, bounds.dropFirst()).map { Self.line($0..<$1, of: text) }
        let last = pieces.count - 1
        if pieces[0].first == 0x20 { pieces[0].removeFirst() }
        if pieces[last].last == 0x20 { pieces[last].removeLast() }
        if window.lowerBound > 0 { pieces[0].insert(contentsOf: "… ".utf8, at: 0) }
        if window.upperBound < text.count { pieces[last] += " …".utf8 }
        return pieces.map { String(repairing: $0) }
    }

    /// Returns the matches that a snippet may show, in order, or none if a phrase is missing.
    private func firstMatches(in text: [UInt8]) -> [Range<Int>] {
        guard self.lastWords != 0 else { return [] }
        var tokenizer = Tokenizer(text[...], languages: Language.detect(in: text))
        var (missing, matches, end) = (self.lastWords, [Range<Int>](), text.count)
        // The words up to which a phrase matches the text so far.
        var state: UInt128 = 0
        // A ring of the offsets at which the latest wanted words begin.
        var (starts, count) = ([Int](repeating: 0, count: Self.maxWords), 0)
        while let word = tokenizer.next(), word.range.lowerBound < end || missing != 0 {
            let start = word.range.lowerBound
            let mask =
                self.initials[Int(text[start])] ? self.mask(of: tokenizer.forms(of: word)) : 0
            guard mask != 0 else {
                state = 0
                continue
            }
            count += 1
            starts[count % Self.maxWords] = start
            // Each partial match advances by a word, any phrase may begin here, and only the bits
            // that this word matches survive.
            state = (state << 1 | self.firstWords) & mask
            missing &= ~state
            var ended: UInt128 = start < end ? state & self.lastWords : 0
            while ended != 0 {
                let first = count - self.offsets[ended.trailingZeroBitCount]
                matches.append(starts[first % Self.maxWords]..<word.range.upperBound)
                end = min(end, start + Self.snippetBytes)
                ended &= ended - 1
            }
        }
        return missing == 0 ? matches.sorted { $0.lowerBound < $1.lowerBound } : []
    }

    /// Returns what a snippet shows. It is cut at nearby spaces, or else between scalars.
    private static func window(around match: Range<Int>, in text: [UInt8]) -> Range<Int> {
        func cut(_ offsets: some Collection<Int>) -> Int? {
            offsets.prefix(Self.leadBytes / 2).first { text[$0] <= 0x20 }
                ?? offsets.first { !UTF8.isContinuation(text[$0]) }
        }
        var start = max(match.lowerBound - Self.leadBytes, 0)
        if start > 0 { start = cut(start...match.lowerBound) ?? start }
        let end = start + Self.snippetBytes
        guard end < text.count else { return start..<text.count }
        return start..<(cut((match.lowerBound + 1...end).reversed()) ?? end)
    }

    /// Replaces each run of white space, control characters and invalid bytes with one space.
    private static func line(_ range: Range<Int>, of text: [UInt8]) -> [UInt8] {
        var (line, offset) = ([UInt8](), range.lowerBound)
        while offset < range.upperBound {
            let scalar = PlainText.scalar(at: offset, in: text) ?? " "
            offset += UTF8.width(scalar)
            let kind = scalar.properties
            if !kind.isWhitespace, !kind.isBidiControl, kind.generalCategory != .control {
                line += scalar.utf8
            } else if line.last != 0x20 {
                line.append(0x20)
            }
        }
        return line
    }
}
