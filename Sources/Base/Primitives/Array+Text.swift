/// Appends text to a buffer without creating a `String` for it, as listings do for each item.
///
/// Each mutation of an array first checks that it is unique, which costs more than writing a byte.
/// So these append whole pieces, with one check each. They are inlined, so that copying a literal
/// and dividing by the radix are cheap. `append(contentsOf:)` takes twice as long for a few bytes.
extension [UInt8] {
    /// Appends `count` bytes. `write` must set all of them, since they are uninitialized.
    @inlinable @inline(__always)
    mutating func append(count: Int, writing write: (UnsafeMutableBufferPointer<UInt8>) -> Void) {
        guard count > 0 else { return }
        self.append(addingCapacity: count) { span in
            span.withUnsafeMutableBufferPointer { bytes, initializedCount in
                write(UnsafeMutableBufferPointer(start: bytes.baseAddress, count: count))
                initializedCount = count
            }
        }
    }

    @inlinable @inline(__always) public mutating func append(bytes: UnsafeBufferPointer<UInt8>) {
        self.append(count: bytes.count) { _ = $0.initialize(fromContentsOf: bytes) }
    }

    @inlinable public mutating func append(bytes: [UInt8]) {
        bytes.withUnsafeBufferPointer { self.append(bytes: $0) }
    }

    @inlinable public mutating func append(utf8Of text: String) {
        var text = text
        text.withUTF8 { self.append(bytes: $0) }
    }

    @inlinable @inline(__always) public mutating func append(literal text: StaticString) {
        self.append(pattern: text) { _ in }
    }

    /// Appends a literal such as `00:00`, and lets `fill` overwrite parts of the appended bytes.
    @inlinable @inline(__always)
    public mutating func append(
        pattern: StaticString, _ fill: (UnsafeMutableBufferPointer<UInt8>) -> Void
    ) {
        let bytes = UnsafeBufferPointer(start: pattern.utf8Start, count: pattern.utf8CodeUnitCount)
        self.append(count: bytes.count) { text in
            _ = text.initialize(fromContentsOf: bytes)
            fill(text)
        }
    }

    /// Appends a number in lowercase, with leading zeros up to `width` digits.
    ///
    /// - Parameter radix: 2 to 36.
    @inlinable @inline(__always)
    public mutating func append(digitsOf number: UInt64, radix: UInt64 = 10, width: Int = 1) {
        var (digitCount, rest) = (1, number)
        while rest >= radix { (digitCount, rest) = (digitCount + 1, rest / radix) }
        self.append(count: Swift.max(digitCount, width)) {
            $0.overwrite($0.indices, withDigitsOf: number, radix: radix)
        }
    }

    /// Appends a number of 128 bits in decimal.
    public mutating func append(decimal number: UInt128) {
        if let small = UInt64(exactly: number) { return self.append(digitsOf: small) }
        let (high, low) = number.quotientAndRemainder(dividingBy: 10_000_000_000_000_000_000)
        self.append(decimal: high)
        self.append(digitsOf: UInt64(low), width: 19)
    }
}

extension UnsafeMutableBufferPointer<UInt8> {
    /// Fills a range with the last digits of a number, and with leading zeros if it has too few.
    @inlinable @inline(__always)
    public func overwrite(_ range: Range<Int>, withDigitsOf number: UInt64, radix: UInt64 = 10) {
        guard range.lowerBound >= 0, range.upperBound <= self.count else {
            brokenInvariant("digits are written within the buffer")
        }
        var (place, rest) = (range.upperBound, number)
        while place > range.lowerBound {
            place -= 1
            self[place] = Hex.lowerDigit(UInt8(truncatingIfNeeded: rest % radix))
            rest /= radix
        }
    }
}
