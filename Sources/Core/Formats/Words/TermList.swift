import Primitives

/// Short byte strings in one buffer. A text has thousands, and an array for each would cost more
/// than stemming them.
public struct TermList: RandomAccessCollection, Sendable {
    public private(set) var bytes: [UInt8] = []
    /// The offset in `bytes` at which each term ends, and the next begins.
    public private(set) var ends: [Int] = []

    public init(_ terms: [[UInt8]] = []) {
        for term in terms { self.append(term.span) }
    }

    public var startIndex: Int { 0 }
    public var endIndex: Int { self.ends.count }

    public subscript(index: Int) -> ArraySlice<UInt8> { self.bytes[self.range(at: index)] }

    fileprivate func range(at index: Int) -> Range<Int> {
        (index == 0 ? 0 : self.ends[index - 1])..<self.ends[index]
    }

    fileprivate mutating func append(_ term: Span<UInt8>) {
        term.withUnsafeBufferPointer { self.bytes += $0 }
        self.ends.append(self.bytes.count)
    }
}

/// Distinct terms in the order of their insertion.
struct TermSet {
    /// With a hash that is the same in every process, a text of words that were chosen to collide
    /// would take quadratic time. The order of the terms doesn't depend on the hash.
    private static let secrets = (
        start: UInt64(truncatingIfNeeded: 0.hashValue),
        factor: UInt64(truncatingIfNeeded: 1.hashValue) | 1 << 63 | 1
    )

    private(set) var terms = TermList()
    /// A hash table with linear probing, of each term's index plus one. Its size is a power of two,
    /// and at least half of it is 0.
    private var table: [UInt32]

    init(expectedCount: Int) {
        var size = 16
        while size < 2 * expectedCount { size *= 2 }
        self.table = Array(repeating: 0, count: size)
    }

    mutating func insert(_ term: Span<UInt8>) {
        let position = self.position(of: term)
        guard self.table[position] == 0 else { return }
        self.terms.append(term)
        self.table[position] = UInt32(self.terms.count)
        if 2 * self.terms.count > self.table.count { self.grow() }
    }

    private mutating func grow() {
        self.table = Array(repeating: 0, count: 2 * self.table.count)
        for index in self.terms.indices {
            let range = self.terms.range(at: index)
            let position = self.position(of: self.terms.bytes.span.extracting(range))
            self.table[position] = UInt32(index + 1)
        }
    }

    /// Returns where a term is in `table`, or else belongs.
    private func position(of term: Span<UInt8>) -> Int {
        // Setting up the standard library's SipHash takes longer than this does for a whole term.
        // Without the high half of each product, some terms would collide under many secrets.
        var hash = Self.secrets.start
        let factor = Self.secrets.factor
        for offset in term.indices {
            let product = (hash ^ UInt64(term[offset])).multipliedFullWidth(by: factor)
            hash = product.high ^ product.low
        }
        let mask = self.table.count - 1
        let bytes = self.terms.bytes.span
        var position = Int(truncatingIfNeeded: StableHash.mix(hash)) & mask
        while self.table[position] != 0 {
            let range = self.terms.range(at: Int(self.table[position]) - 1)
            if bytes.extracting(range).hasSameBytes(as: term) { break }
            position = (position + 1) & mask
        }
        return position
    }
}
