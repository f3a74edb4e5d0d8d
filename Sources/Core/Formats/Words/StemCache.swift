import Primitives

/// The stems of recent short words, for the next texts. It changes no result, only the time.
///
/// That time shows whether a word was in an earlier text. So a cache must serve only texts whose
/// senders may know each other's words.
public struct StemCache: Sendable {
    /// A word that is short enough for the cache.
    struct Key {
        /// Words have no zero bytes, which therefore serve as padding.
        fileprivate var bytes: UInt128 = 0
        fileprivate let hash: Int

        init?(_ word: Span<UInt8>) {
            guard word.count <= StemCache.maxWordBytes else { return nil }
            for offset in word.indices { self.bytes = self.bytes << 8 | UInt128(word[offset]) }
            let high = StableHash.mix(UInt64(truncatingIfNeeded: self.bytes >> 64))
            let hash = StableHash.mix(high ^ UInt64(truncatingIfNeeded: self.bytes))
            self.hash = Int(truncatingIfNeeded: hash)
        }
    }

    /// A word with its stems in all languages. With an entry for each language, a word would wait
    /// for memory several times.
    private struct Entry {
        var word: UInt128 = 0
        /// A byte for each `Language`, which is 0 if the stem isn't known. Its low 4 bits say how
        /// many bytes the stem drops, and its high ones are the index in `suffixes` plus one.
        var edits = SIMD16<UInt8>()
    }

    /// The size at which a cache stops growing. A new word then replaces another.
    public static let maxBytes = 256 << 10
    private static let minEntries = 128
    private static let maxWordBytes = 15
    /// What a cached stem may add, as "happi" and "hope" do to "happy" and "hoping". At most 15.
    private static let suffixes: [[UInt8]] = [[]] + "ieaclnorstuxy".utf8.map { [$0] }

    /// A direct-mapped table, whose size is a power of two.
    private var entries: [Entry] = []
    private var additionCount = 0

    public init() {}

    public var sizeBytes: Int { self.entries.count * MemoryLayout<Entry>.stride }

    /// Returns what turns a word into its stem, or `nil` if that isn't known.
    func find(_ key: Key, in language: Language) -> Stemmers.Edit? {
        guard !self.entries.isEmpty else { return nil }
        let entry = self.entries[self.index(of: key)]
        let code = Int(entry.edits[Int(language.rawValue)])
        guard entry.word == key.bytes, code != 0 else { return nil }
        return Stemmers.Edit(droppedBytes: code & 15, suffix: Self.suffixes[code >> 4 - 1])
    }

    /// Keeps what turns a word into its stem, if it fits into an entry.
    mutating func add(_ edit: Stemmers.Edit, of key: Key, in language: Language) {
        guard let suffix = Self.suffixes.firstIndex(of: edit.suffix) else { return }
        if self.entries.isEmpty { self.entries = Array(repeating: Entry(), count: Self.minEntries) }
        if self.entries[self.index(of: key)].word != key.bytes {
            self.additionCount += 1
            if 2 * self.additionCount > self.entries.count, self.sizeBytes < Self.maxBytes {
                // An index gains one bit, so each word is found in one of the two halves.
                self.entries += self.entries
            }
            self.entries[self.index(of: key)] = Entry(word: key.bytes)
        }
        let code = UInt8((suffix + 1) << 4 | edit.droppedBytes)
        self.entries[self.index(of: key)].edits[Int(language.rawValue)] = code
    }

    private func index(of key: Key) -> Int { key.hash & (self.entries.count - 1) }
}
