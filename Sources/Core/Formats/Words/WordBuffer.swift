/// Bytes that are read and written 16 at a time, so that most words take a single step.
///
/// A loop over a word's bytes ends after another number of them each time. The processor
/// mispredicts that, which costs more than the loop's work. Here, padding lets a read or a write go
/// beyond the last word, and a mask removes the excess.
struct WordBuffer: Sendable {
    /// Up to 16 bytes in little-endian order, followed by zeros. Words have no zero bytes, so two
    /// short words are equal if their blocks are.
    struct Block: Equatable {
        static let sizeBytes = 16

        var low: UInt64 = 0
        var high: UInt64 = 0
    }

    /// The bytes, followed by at least a block of padding.
    private(set) var padded: [UInt8]
    private(set) var count = 0

    init(capacityBytes: Int = 0) {
        self.padded = Array(repeating: 0, count: capacityBytes + Block.sizeBytes)
    }

    /// Copies bytes. Their padding is zero.
    init(_ bytes: ArraySlice<UInt8>) {
        self.init(capacityBytes: bytes.count)
        bytes.withUnsafeBufferPointer { _ = self.append($0) }
    }

    /// Returns the 8 bytes at an offset of at most `count + 8`, in little-endian order.
    @inline(__always) func number(at offset: Int) -> UInt64 {
        UInt64(
            littleEndian: self.padded.span.bytes.unsafeLoadUnaligned(
                fromByteOffset: offset, as: UInt64.self))
    }

    /// Returns the first 16 bytes of a range, with some bits set in each half.
    @inline(__always) func block(of range: Range<Int>, setting bits: UInt64 = 0) -> Block {
        let (start, count) = (range.lowerBound, range.upperBound &- range.lowerBound)
        return Block(
            low: (self.number(at: start) | bits) & Self.mask(ofBytes: min(count, 8)),
            high: (self.number(at: start &+ 8) | bits)
                & Self.mask(ofBytes: min(max(count &- 8, 0), 8)))
    }

    /// Returns whether a range has the same bytes as one of another buffer.
    @inline(__always) func hasBytes(
        in range: Range<Int>, as theirs: Range<Int>, of other: borrowing WordBuffer
    ) -> Bool {
        guard range.count == theirs.count else { return false }
        var (mine, theirs) = (range, theirs)
        while self.block(of: mine) == other.block(of: theirs) {
            guard let rest = mine.afterBlock, let others = theirs.afterBlock else { return true }
            (mine, theirs) = (rest, others)
        }
        return false
    }

    /// Appends the first `count` bytes of a block.
    @inline(__always) mutating func append(_ block: Block, count: Int) {
        self.reserve(count)
        let offset = self.count
        self.padded.withUnsafeMutableBytes {
            $0.storeBytes(of: block.low.littleEndian, toByteOffset: offset, as: UInt64.self)
            $0.storeBytes(of: block.high.littleEndian, toByteOffset: offset &+ 8, as: UInt64.self)
        }
        self.count += count
    }

    /// Appends a range of another buffer, with some bits set in every 8 bytes.
    @inline(__always) mutating func append(
        _ range: Range<Int>, of other: borrowing WordBuffer, setting bits: UInt64 = 0
    ) {
        var next: Range<Int>? = range
        while let part = next {
            self.append(
                other.block(of: part, setting: bits), count: min(part.count, Block.sizeBytes))
            next = part.afterBlock
        }
    }

    /// Appends any bytes, and returns where they are.
    mutating func append(_ bytes: UnsafeBufferPointer<UInt8>) -> Range<Int> {
        self.reserve(bytes.count)
        let range = self.count..<self.count + bytes.count
        self.padded.withUnsafeMutableBufferPointer { _ = $0[range].update(fromContentsOf: bytes) }
        self.count = range.upperBound
        return range
    }

    /// Appends an array's bytes, and returns where they are.
    mutating func append(contentsOf bytes: [UInt8]) -> Range<Int> {
        bytes.withUnsafeBufferPointer { self.append($0) }
    }

    mutating func removeAll() { self.count = 0 }

    @inline(__always) private mutating func reserve(_ sizeBytes: Int) {
        let needed = self.count + sizeBytes + Block.sizeBytes
        if needed > self.padded.count { self.padded += repeatElement(0, count: needed) }
    }

    /// Returns a number whose lowest 0 to 8 bytes are set. One shift couldn't move by 64 bits.
    @inline(__always) private static func mask(ofBytes count: Int) -> UInt64 {
        let half = UInt64(truncatingIfNeeded: count &* 4)
        return ~((UInt64.max &<< half) &<< half)
    }
}

extension Range<Int> {
    /// What follows the first `WordBuffer.Block`, or `nil` if nothing does.
    @inline(__always) var afterBlock: Range<Int>? {
        let start = self.lowerBound + WordBuffer.Block.sizeBytes
        return start < self.upperBound ? start..<self.upperBound : nil
    }
}
