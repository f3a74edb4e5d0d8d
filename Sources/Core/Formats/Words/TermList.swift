import Primitives

/// Short byte strings in one buffer. A text has thousands, and an array for each would cost more
/// than stemming them.
public struct TermList: RandomAccessCollection, Sendable {
    private static let typicalTermBytes = 6

    fileprivate var buffer: WordBuffer
    /// The offset in `bytes` at which each term ends, and the next begins.
    public private(set) var ends: [Int] = []

    public init(_ terms: [[UInt8]] = []) {
        self.init(expectedCount: terms.count)
        for term in terms { self.ends.append(self.buffer.append(contentsOf: term).upperBound) }
    }

    fileprivate init(expectedCount: Int) {
        self.buffer = WordBuffer(capacityBytes: expectedCount * Self.typicalTermBytes)
        self.ends.reserveCapacity(expectedCount)
    }

    /// The terms, followed by padding.
    public var bytes: [UInt8] { self.buffer.padded }
    public var startIndex: Int { 0 }
    public var endIndex: Int { self.ends.count }

    public subscript(index: Int) -> ArraySlice<UInt8> { self.bytes[self.range(at: index)] }

    @inline(__always) fileprivate func range(at index: Int) -> Range<Int> {
        (index == 0 ? 0 : self.ends[index - 1])..<self.ends[index]
    }

    @inline(__always) fileprivate mutating func append(
        _ term: Range<Int>, of source: borrowing WordBuffer
    ) {
        self.buffer.append(term, of: source)
        self.ends.append(self.buffer.count)
    }
}

/// Distinct terms or words in the order of their insertion.
struct TermSet {
    /// With a hash that is the same in every process, a text of words that were chosen to collide
    /// would take quadratic time. The order of the terms doesn't depend on the hash.
    private let secrets = WordBuffer.Block(
        low: UInt64(truncatingIfNeeded: 0.hashValue),
        high: UInt64(truncatingIfNeeded: 1.hashValue) | 1 << 63 | 1)

    private(set) var terms: TermList
    /// A hash table with linear probing, of each term's index plus one. Its size is a power of two,
    /// and at least half of it is 0.
    private var table: [UInt32]

    init(expectedCount: Int) {
        var size = 16
        while size < 2 * expectedCount { size *= 2 }
        self.table = Array(repeating: 0, count: size)
        self.terms = TermList(expectedCount: expectedCount)
    }

    /// Adds a term unless it is there already, and returns its index in `terms`.
    @discardableResult @inline(__always)
    mutating func insert(_ term: Range<Int>, of source: borrowing WordBuffer) -> Int {
        let position = self.position(of: term, in: source)
        guard self.table[position] == 0 else { return Int(self.table[position]) - 1 }
        self.terms.append(term, of: source)
        self.table[position] = UInt32(self.terms.count)
        if 2 * self.terms.count > self.table.count { self.grow() }
        return self.terms.count - 1
    }

    @inline(never) private mutating func grow() {
        self.table = Array(repeating: 0, count: 2 * self.table.count)
        for index in self.terms.indices {
            let position = self.position(of: self.terms.range(at: index), in: self.terms.buffer)
            self.table[position] = UInt32(index + 1)
        }
    }

    /// Returns where a term is in `table`, or else belongs.
    @inline(__always) private func position(of term: Range<Int>, in source: borrowing WordBuffer)
        -> Int
    {
        // Setting up the standard library's SipHash takes longer than this does for a whole term.
        // Without the high half of each product, some terms would collide under many secrets.
        var (hash, next) = (self.secrets.low, Optional(term))
        while let part = next {
            let block = source.block(of: part)
            let product = (hash ^ block.low).multipliedFullWidth(by: self.secrets.high ^ block.high)
            (hash, next) = (product.high ^ product.low, part.afterBlock)
        }
        let mask = self.table.count - 1
        var position = Int(truncatingIfNeeded: StableHash.mix(hash)) & mask
        while self.table[position] != 0 {
            let range = self.terms.range(at: Int(self.table[position]) - 1)
            if self.terms.buffer.hasBytes(in: range, as: term, of: source) { break }
            position = (position + 1) & mask
        }
        return position
    }
}
