import Primitives

/// The stems of recent short words, for the next texts. It changes no result, only the time.
///
/// That time shows whether a word was in an earlier text. So a cache must serve only texts whose
/// senders may know each other's words.
public struct StemCache: Sendable {
    /// What turns a word into its stem. For "happy", it drops one byte and adds "i".
    struct Edit {
        let droppedBytes: Int
        let addedByte: UInt8?
    }

    /// A word with its stems in all languages. With an entry for each language, a word would wait
    /// for memory several times.
    private struct Entry {
        var word = WordBuffer.Block()
        /// A byte for each `Language`, which is 0 if the stem isn't known. Its low 4 bits say how
        /// many bytes the stem drops. Its high ones are 1, or the index in `addedBytes` plus two.
        var edits = SIMD16<UInt8>()

        var isEmpty: Bool { self.word.low == 0 }
    }

    /// The size at which a cache stops growing. A new word then replaces another.
    public static let maxBytes = 256 << 10
    /// Longer words aren't cached.
    static let maxWordBytes = 15
    private static let minEntries = 128
    /// What a cached stem may add, as "happi" and "hope" do to "happy" and "hoping". At most 14.
    private static let addedBytes = Array("ieaclnorstuxy".utf8)

    /// A hash table of pairs, whose size is a power of two. A word moves to the front of its pair
    /// when it is found, and a new word replaces only the second. Otherwise the rare words of each
    /// long text would push out the frequent ones.
    private var entries: [Entry] = []
    private var additionCount = 0
    /// How often libstemmer was called for a stem that wasn't here.
    package internal(set) var missCount = 0

    public init() {}

    public var sizeBytes: Int { self.entries.count * MemoryLayout<Entry>.stride }

    /// Returns what turns a word into its stem, or `nil` if that isn't known.
    mutating func find(_ word: WordBuffer.Block, in language: Language) -> Edit? {
        guard !self.entries.isEmpty else { return nil }
        let index = self.index(of: word)
        let code = Int(self.entries[index].edits[Int(language.rawValue)])
        guard self.entries[index].word == word, code != 0 else { return nil }
        if index & 1 == 1 { self.entries.swapAt(index - 1, index) }
        let added = code >> 4 - 2
        return Edit(droppedBytes: code & 15, addedByte: added < 0 ? nil : Self.addedBytes[added])
    }

    /// Keeps what turns a word into its stem, if it fits into an entry.
    mutating func add(_ edit: Edit, of word: WordBuffer.Block, in language: Language) {
        var code = 1 << 4 | edit.droppedBytes
        if let byte = edit.addedByte {
            guard let index = Self.addedBytes.firstIndex(of: byte) else { return }
            code += (index + 1) << 4
        }
        if 2 * self.additionCount >= self.entries.count, self.sizeBytes < Self.maxBytes {
            self.grow()
        }
        let index = self.index(of: word)
        if self.entries[index].word != word {
            self.additionCount += 1
            self.entries[index] = Entry(word: word)
        }
        self.entries[index].edits[Int(language.rawValue)] = UInt8(code)
    }

    private mutating func grow() {
        let old = self.entries
        self.entries = Array(repeating: Entry(), count: max(2 * old.count, Self.minEntries))
        for entry in old where !entry.isEmpty { self.entries[self.index(of: entry.word)] = entry }
    }

    /// Returns where a word is in `entries`, or else belongs.
    private func index(of word: WordBuffer.Block) -> Int {
        let hash = StableHash.mix(StableHash.mix(word.high) ^ word.low)
        let first = Int(truncatingIfNeeded: hash) & (self.entries.count - 2)
        return self.entries[first].word == word || self.entries[first].isEmpty ? first : first + 1
    }
}
