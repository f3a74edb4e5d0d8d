/// The character classes of RFC 9110 §5.5 and §5.6.2 and RFC 3986, as bit sets over ASCII.
enum ByteClass {
    static let space = UInt8(ascii: " ")
    static let tab = UInt8(ascii: "\t")
    static let carriageReturn = UInt8(ascii: "\r")
    static let lineFeed = UInt8(ascii: "\n")
    static let colon = UInt8(ascii: ":")
    static let comma = UInt8(ascii: ",")
    static let slash = UInt8(ascii: "/")
    static let quote = UInt8(ascii: "\"")

    /// Matches `tchar`, the characters of methods and header names (RFC 9110 §5.6.2).
    @inline(__always)
    static func isToken(_ byte: UInt8) -> Bool {
        Self.contains(byte, low: 0x03ff_6cfa_0000_0000, high: 0x57ff_ffff_c7ff_fffe)
    }

    /// Matches the characters of a host and port, excluding userinfo (RFC 3986 §3.2.2).
    @inline(__always)
    static func isHost(_ byte: UInt8) -> Bool {
        Self.contains(byte, low: 0x2fff_7ff2_0000_0000, high: 0x47ff_fffe_afff_fffe)
    }

    /// Matches visible ASCII, space, tab and `obs-text` (RFC 9110 §5.5).
    @inline(__always)
    static func isHeaderValue(_ byte: UInt8) -> Bool {
        (byte >= 0x20 && byte != 0x7f) || byte == Self.tab
    }

    /// Matches the bytes allowed in a request target: visible ones except `#`. Non-ASCII bytes are
    /// accepted because clients send them unencoded and they can't affect where the target ends.
    @inline(__always)
    static func isTarget(_ byte: UInt8) -> Bool {
        byte > 0x20 && byte != 0x7f && byte != UInt8(ascii: "#")
    }

    @inline(__always)
    static func isWhitespace(_ byte: UInt8) -> Bool { byte == Self.space || byte == Self.tab }

    /// Returns the value of a decimal digit, or more than 9 for any other byte.
    @inline(__always)
    static func digit(_ byte: UInt8) -> UInt8 { byte &- UInt8(ascii: "0") }

    /// Converts ASCII upper case to lower case, and leaves other bytes unchanged.
    @inline(__always)
    static func lowered(_ byte: UInt8) -> UInt8 {
        byte &- UInt8(ascii: "A") < 26 ? byte | 0x20 : byte
    }

    @inline(__always)
    private static func contains(_ byte: UInt8, low: UInt64, high: UInt64) -> Bool {
        byte < 64
            ? low &>> UInt64(byte) & 1 == 1
            : byte < 128 && high &>> UInt64(byte & 63) & 1 == 1
    }
}

extension UnsafeRawBufferPointer {
    /// Returns the offset of the first line feed in `start..<end`. It scans eight bytes at a time,
    /// using Mycroft's zero-byte test (1987).
    func firstLineFeed(from start: Int, to end: Int) -> Int? {
        var position = start
        let ones: UInt64 = 0x0101_0101_0101_0101
        let wanted = ones &* UInt64(ByteClass.lineFeed)
        while position &+ 8 <= end {
            let word = self.loadUnaligned(fromByteOffset: position, as: UInt64.self).littleEndian
            let difference = word ^ wanted
            let zeros = (difference &- ones) & ~difference & (ones &<< 7)
            if zeros != 0 { return position &+ zeros.trailingZeroBitCount &>> 3 }
            position &+= 8
        }
        while position < end {
            if self[position] == ByteClass.lineFeed { return position }
            position &+= 1
        }
        return nil
    }

    /// Returns whether all bytes in `range` are valid in a header value. It scans eight bytes at a
    /// time for control characters, and checks individual bytes only after a hit, which may be a
    /// tab.
    func isHeaderValue(_ range: Range<Int>) -> Bool {
        var position = range.lowerBound
        let ones: UInt64 = 0x0101_0101_0101_0101
        let signs = ones &<< 7
        while position &+ 8 <= range.upperBound {
            let word = self.loadUnaligned(fromByteOffset: position, as: UInt64.self)
            let delete = word ^ (ones &* 0x7f)
            let low = (word &- ones &* 0x20) & ~word
            let suspicious = (low | ((delete &- ones) & ~delete)) & signs
            if suspicious != 0 {
                for offset in position..<position &+ 8
                where !ByteClass.isHeaderValue(self[offset]) {
                    return false
                }
            }
            position &+= 8
        }
        while position < range.upperBound {
            if !ByteClass.isHeaderValue(self[position]) { return false }
            position &+= 1
        }
        return true
    }

    /// Returns `range` without its leading and trailing spaces and tabs.
    func trimmingWhitespace(_ range: Range<Int>) -> Range<Int> {
        var (start, end) = (range.lowerBound, range.upperBound)
        while start < end, ByteClass.isWhitespace(self[start]) { start &+= 1 }
        while end > start, ByteClass.isWhitespace(self[end &- 1]) { end &-= 1 }
        return start..<end
    }

    /// Compares the bytes in `range` case-insensitively with `text`, which must be in lower case.
    func equals(_ range: Range<Int>, ignoringCaseOf text: StaticString) -> Bool {
        guard range.count == text.utf8CodeUnitCount else { return false }
        let wanted = text.utf8Start
        for offset in 0..<range.count
        where ByteClass.lowered(self[range.lowerBound &+ offset]) != wanted[offset] {
            return false
        }
        return true
    }
}
