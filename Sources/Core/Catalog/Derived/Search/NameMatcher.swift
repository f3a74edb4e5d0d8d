import Primitives

/// Finds the words of a search in a name, in time linear in the name's length.
///
/// It uses the Shift-And algorithm (Baeza-Yates and Gonnet, "A new approach to text searching",
/// 1992), with several words in one machine word. Each machine word takes a pass over the name, so
/// the text is cut after `maxBytes`, which need at most 8.
struct NameMatcher {
    /// A set of the search's words, one bit for each. Words beyond the first 64 are ignored.
    typealias Words = UInt64

    /// How much of the words counts, after folding. That can make them 11 times longer.
    private static let maxBytes = 256

    /// Words with a total of at most 64 bytes. Each bit stands for one of those bytes.
    private struct Automaton {
        /// The positions at which each byte value occurs.
        var masks = [UInt64](repeating: 0, count: 256)
        var firstBytes: UInt64 = 0
        var lastBytes: UInt64 = 0
        var count = 0
    }

    private let phrase: [UInt8]
    private var automata: [Automaton] = []
    private var all: Words = 0

    init(_ text: String) {
        // Users type operators of other search engines, as in `*.pdf`. They add nothing here.
        let words = text.split { $0.isWhitespace || "*\"/".contains($0) }.map {
            FoldedName.withoutAccents(String($0))
        }
        self.phrase = Array(words.joined(separator: [UInt8(ascii: " ")]))
        // A word that is too long for one automaton counts as several.
        var bytesLeft = Self.maxBytes
        for whole in words {
            let word = whole.prefix(bytesLeft)
            bytesLeft -= word.count
            for start in stride(from: 0, to: word.count, by: UInt64.bitWidth) {
                self.add(word[start...].prefix(UInt64.bitWidth))
            }
        }
    }

    /// Returns the steps of a `ScanBudget` that finding the words in a name takes.
    func steps(forNameOf sizeBytes: Int) -> Int {
        self.automata.count * sizeBytes + self.all.nonzeroBitCount
    }

    private mutating func add(_ word: ArraySlice<UInt8>) {
        guard self.all != .max else { return }
        self.all = self.all << 1 | 1
        let fits = self.automata.last.map { $0.count + word.count <= UInt64.bitWidth } ?? false
        var automaton = fits ? self.automata.removeLast() : Automaton()
        automaton.firstBytes |= 1 << automaton.count
        for byte in word {
            automaton.masks[Int(byte)] |= 1 << automaton.count
            automaton.count += 1
        }
        automaton.lastBytes |= 1 << (automaton.count - 1)
        self.automata.append(automaton)
    }

    /// Returns how well a name matches, or `nil` if a word is missing.
    ///
    /// - Parameters:
    ///   - name: The result of `FoldedName.withoutAccents`.
    ///   - inherited: The words in the names of the folders above.
    /// - Returns: 5 if the name is the search text, apart from an extension. 4 if each word begins
    ///   a word of the name, and 3 if it has them all. 2 and 1 likewise for some words, 0 for none.
    func rank(of name: UnsafeBufferPointer<UInt8>, inherited: Words) -> UInt8? {
        let own = self.words(in: name)
        guard own | inherited == self.all else { return nil }
        guard own != 0 else { return 0 }
        let end = self.phrase.count
        if name.starts(with: self.phrase), name.count == end || name[end] == UInt8(ascii: ".") {
            return 5
        }
        let beginsWords = self.words(in: name, wordMayFollow: Self.isSeparator) == own
        return (own == self.all ? 3 : 1) + (beginsWords ? 1 : 0)
    }

    private static func isSeparator(_ byte: UInt8) -> Bool {
        byte < UInt8(ascii: "a") && !(UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
    }

    @inline(__always)
    func words(
        in name: UnsafeBufferPointer<UInt8>, wordMayFollow: (UInt8) -> Bool = { _ in true }
    ) -> Words {
        var words: Words = 0
        for index in self.automata.indices {
            let (first, last) = (self.automata[index].firstBytes, self.automata[index].lastBytes)
            let found = self.automata[index].masks.withUnsafeBufferPointer { masks in
                var (state, found, starts): (UInt64, UInt64, UInt64) = (0, 0, first)
                for byte in name {
                    state = (state << 1 & ~first | starts) & masks[Int(byte)]
                    found |= state
                    starts = wordMayFollow(byte) ? first : 0
                }
                return found
            }
            var ends = last
            while ends != 0 {
                words = words << 1 | found >> ends.trailingZeroBitCount & 1
                ends &= ends - 1
            }
        }
        return words
    }
}
