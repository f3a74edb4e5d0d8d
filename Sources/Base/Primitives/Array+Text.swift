/// Appends text to a buffer without creating a `String` for it, as listings do for each item.
///
/// Each mutation of an array first checks that it is unique, which costs more than writing a byte.
/// So these append whole pieces. They are inlined, so that dividing by the radix is cheap.
extension [UInt8] {
    @inlinable public mutating func append(utf8Of text: String) {
        var text = text
        text.withUTF8 { self.append(contentsOf: $0) }
    }

    @inlinable @inline(__always) public mutating func append(literal text: StaticString) {
        let count = text.utf8CodeUnitCount
        guard count != 1 else { return self.append(text.utf8Start.pointee) }
        self.append(contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: count))
    }

    /// Appends a number in lowercase, with leading zeros up to `width` digits.
    ///
    /// - Parameter radix: 2 to 36.
    @inlinable @inline(__always)
    public mutating func append(digitsOf number: UInt64, radix: UInt64 = 10, width: Int = 1) {
        var (digitCount, rest) = (1, number)
        while rest >= radix { (digitCount, rest) = (digitCount + 1, rest / radix) }
        let start = self.count
        self.append(contentsOf: repeatElement(0, count: Swift.max(digitCount, width)))
        self.overwrite(start..<self.count, withDigitsOf: number, radix: radix)
    }

    /// Appends a number of 128 bits in decimal.
    public mutating func append(decimal number: UInt128) {
        if let small = UInt64(exactly: number) { return self.append(digitsOf: small) }
        let (high, low) = number.quotientAndRemainder(dividingBy: 10_000_000_000_000_000_000)
        self.append(decimal: high)
        self.append(digitsOf: UInt64(low), width: 19)
    }

    /// Fills a range with the last digits of a number, and with leading zeros if it has too few.
    @inlinable @inline(__always)
    public mutating func overwrite(
        _ range: Range<Int>, withDigitsOf number: UInt64, radix: UInt64 = 10
    ) {
        guard range.lowerBound >= 0, range.upperBound <= self.count else {
            brokenInvariant("digits are written within the array")
        }
        self.withUnsafeMutableBufferPointer { bytes in
            var (place, rest) = (range.upperBound, number)
            while place > range.lowerBound {
                place -= 1
                bytes[place] = Hex.lowerDigit(UInt8(truncatingIfNeeded: rest % radix))
                rest /= radix
            }
        }
    }
}
