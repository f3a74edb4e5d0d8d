import Primitives

/// The stems of recent short words, for the next texts. It changes no result, only the time.
///
/// That time shows whether a word was in an earlier text. So a cache must serve only texts whose
/// senders may know each other's words.
public struct StemCache: Sendable {
    /// The size at which a cache stops growing. A new word then replaces another.
    public static let maxBytes = 256 << 10
    private static let minEntries = 256
    private static let maxWordBytes = 12
    private static let maxSuffixBytes = 2

    /// A direct-mapped table, whose size is a power of two. From its highest bits down, an entry
    /// has the word (96 bits), the language (8), how many of the word's bytes the stem keeps (8),
    /// and the bytes that it adds (16). So "happy" has 4 and "i". Words have no zero bytes, which
    /// therefore serve as padding. An unused entry is 0, which is true of the empty word.
    private var entries: [UInt128] = []
    private var additionCount = 0

    public init() {}

    public var sizeBytes: Int { self.entries.count * MemoryLayout<UInt128>.stride }

    /// Appends a word's stem to `stem`, or returns `false` if it isn't known.
    func find(_ word: [UInt8], in language: Language, appendingTo stem: inout [UInt8]) -> Bool {
        guard !self.entries.isEmpty, let key = Self.key(of: word, in: language) else {
            return false
        }
        let entry = self.entries[self.index(of: key)]
        guard entry >> 24 == key else { return false }
        stem += word[..<Int(UInt8(truncatingIfNeeded: entry >> 16))]
        let suffix = UInt16(truncatingIfNeeded: entry)
        if suffix > 0xff { stem.append(UInt8(suffix >> 8)) }
        if suffix > 0 { stem.append(UInt8(suffix & 0xff)) }
        return true
    }

    /// Keeps a word's stem, if both fit into an entry.
    mutating func add(_ stem: [UInt8], of word: [UInt8], in language: Language) {
        var kept = 0
        while kept < min(stem.count, word.count), stem[kept] == word[kept] { kept += 1 }
        guard stem.count - kept <= Self.maxSuffixBytes, let key = Self.key(of: word, in: language)
        else { return }
        if self.entries.isEmpty { self.entries = Array(repeating: 0, count: Self.minEntries) }
        self.additionCount += 1
        if 2 * self.additionCount > self.entries.count, self.sizeBytes < Self.maxBytes {
            // An index gains one bit, so each word is found in one of the two halves.
            self.entries += self.entries
        }
        let suffix: UInt128 = stem[kept...].reduce(0) { $0 << 8 | UInt128($1) }
        self.entries[self.index(of: key)] = (key << 8 | UInt128(kept)) << 16 | suffix
    }

    private static func key(of word: [UInt8], in language: Language) -> UInt128? {
        guard word.count <= Self.maxWordBytes else { return nil }
        let bytes: UInt128 = word.reduce(0) { $0 << 8 | UInt128($1) }
        return bytes << 8 | UInt128(language.rawValue)
    }

    private func index(of key: UInt128) -> Int {
        let high = StableHash.mix(UInt64(truncatingIfNeeded: key >> 64))
        let hash = StableHash.mix(high ^ UInt64(truncatingIfNeeded: key))
        return Int(truncatingIfNeeded: hash) & (self.entries.count - 1)
    }
}
