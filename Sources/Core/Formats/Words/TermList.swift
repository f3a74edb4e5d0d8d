/// Short byte strings in one buffer. A text has thousands, and an array for each would cost more
/// than stemming them.
public struct TermList: RandomAccessCollection, Sendable {
    public private(set) var bytes: [UInt8] = []
    /// The offset in `bytes` at which each term ends, and the next begins.
    public private(set) var ends: [Int] = []

    public init(_ terms: [[UInt8]] = []) {
        for term in terms { self.append(term[...]) }
    }

    public var startIndex: Int { 0 }
    public var endIndex: Int { self.ends.count }

    public subscript(index: Int) -> ArraySlice<UInt8> {
        self.bytes[(index == 0 ? 0 : self.ends[index - 1])..<self.ends[index]]
    }

    /// Adds a term that consists of `first`, if there is one, and `rest`.
    mutating func append(_ rest: ArraySlice<UInt8>, after first: UInt8? = nil) {
        if let first { self.bytes.append(first) }
        self.bytes += rest
        self.ends.append(self.bytes.count)
    }
}

/// Distinct terms in the order of their insertion.
struct TermSet {
    private(set) var terms = TermList()
    /// A hash table with linear probing, of each term's index plus one. Its size is a power of two,
    /// and at least half of it is 0.
    private var table: [UInt32]

    init(expectedCount: Int) {
        var size = 16
        while size < 2 * expectedCount { size *= 2 }
        self.table = Array(repeating: 0, count: size)
    }

    mutating func insert(_ term: ArraySlice<UInt8>) {
        let position = self.position(of: term)
        guard self.table[position] == 0 else { return }
        self.terms.append(term)
        self.table[position] = UInt32(self.terms.count)
        guard 2 * self.terms.count > self.table.count else { return }
        self.table = Array(repeating: 0, count: 2 * self.table.count)
        for index in self.terms.indices {
            let position = self.position(of: self.terms[index])
            self.table[position] = UInt32(index + 1)
        }
    }

    /// Returns where a term is in `table`, or else belongs.
    private func position(of term: ArraySlice<UInt8>) -> Int {
        // With a hash that is the same in every process, a text of words that were chosen to
        // collide would take quadratic time. The order of the terms doesn't depend on the hash.
        var hasher = Hasher()
        term.withUnsafeBytes { hasher.combine(bytes: $0) }
        let mask = self.table.count - 1
        var position = hasher.finalize() & mask
        while self.table[position] != 0, self.terms[Int(self.table[position]) - 1] != term {
            position = (position + 1) & mask
        }
        return position
    }
}
