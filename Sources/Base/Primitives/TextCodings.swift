/// Base 16 (RFC 4648 §8).
public enum Hex {
    /// Encodes each byte as two lowercase digits.
    public static func encode(_ bytes: some Sequence<UInt8>) -> String {
        Self.encode(Array(bytes))
    }

    /// Encodes an array. Signed requests contain many hashes, and the generic overload is not
    /// specialized across modules.
    public static func encode(_ bytes: [UInt8]) -> String {
        String(unsafeUninitializedCapacity: 2 * bytes.count) { digits in
            Self.write(bytes, to: digits)
            return 2 * bytes.count
        }
    }

    /// Appends the result of `encode`.
    public static func append(_ bytes: [UInt8], to text: inout [UInt8]) {
        text.append(count: 2 * bytes.count) { Self.write(bytes, to: $0) }
    }

    private static func write(_ bytes: [UInt8], to digits: UnsafeMutableBufferPointer<UInt8>) {
        // In this form, the compiler converts many bytes at once.
        bytes.withUnsafeBufferPointer { bytes in
            for index in bytes.indices {
                let byte = bytes[index]
                digits[2 &* index] = Self.lowerDigit(byte >> 4)
                digits[2 &* index &+ 1] = Self.lowerDigit(byte & 15)
            }
        }
    }

    /// Returns the digit for a value below 36.
    @inlinable static func lowerDigit(_ value: UInt8) -> UInt8 {
        value &+ (value < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") &- 10)
    }

    /// Decodes digits of either case. Returns `nil` for an odd length or an invalid character.
    public static func decode(_ text: some StringProtocol) -> [UInt8]? {
        Self.decode(String(text))
    }

    public static func decode(_ text: String) -> [UInt8]? {
        var text = text
        return text.withUTF8 { digits in
            guard digits.count.isMultiple(of: 2) else { return nil }
            var bytes: [UInt8] = []
            bytes.reserveCapacity(digits.count / 2)
            for place in stride(from: 0, to: digits.count, by: 2) {
                guard let high = Self.digit(digits[place]), let low = Self.digit(digits[place + 1])
                else { return nil }
                bytes.append(high << 4 | low)
            }
            return bytes
        }
    }

    /// Returns the value of a hexadecimal digit of either case.
    public static func digit(_ character: UInt8) -> UInt8? {
        switch character {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): character - UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): character - UInt8(ascii: "a") + 10
        case UInt8(ascii: "A")...UInt8(ascii: "F"): character - UInt8(ascii: "A") + 10
        default: nil
        }
    }
}

/// Padded base64 (RFC 4648 §4) and unpadded base64url (§5).
public enum Base64 {
    private static let standard = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    private static let forURL = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)

    public static func encode(_ bytes: [UInt8]) -> String {
        Self.encode(bytes, alphabet: Self.standard, padded: true)
    }

    public static func encodeForURL(_ bytes: [UInt8]) -> String {
        Self.encode(bytes, alphabet: Self.forURL, padded: false)
    }

    /// Decodes base64. Returns `nil` unless the encoding is canonical.
    public static func decode(_ text: some StringProtocol) -> [UInt8]? {
        guard text.utf8.count % 4 == 0 else { return nil }
        var digits = Array(text.utf8)
        while digits.last == UInt8(ascii: "="), text.utf8.count - digits.count < 2 {
            digits.removeLast()
        }
        return Self.decode(digits, sixtyTwo: UInt8(ascii: "+"), sixtyThree: UInt8(ascii: "/"))
    }

    /// Decodes base64url. Returns `nil` unless the encoding is canonical.
    public static func decodeForURL(_ text: some StringProtocol) -> [UInt8]? {
        Self.decode(Array(text.utf8), sixtyTwo: UInt8(ascii: "-"), sixtyThree: UInt8(ascii: "_"))
    }

    private static func encode(_ bytes: [UInt8], alphabet: [UInt8], padded: Bool) -> String {
        var digits: [UInt8] = []
        digits.reserveCapacity((bytes.count + 2) / 3 * 4)
        for start in stride(from: 0, to: bytes.count, by: 3) {
            let group = bytes[start..<min(start + 3, bytes.count)]
            var value: UInt32 = 0
            for byte in group { value = value << 8 | UInt32(byte) }
            value <<= UInt32(8 * (3 - group.count))
            for position in 0...group.count {
                digits.append(alphabet[Int(value >> UInt32(18 - 6 * position) & 63)])
            }
            if padded {
                for _ in group.count..<3 { digits.append(UInt8(ascii: "=")) }
            }
        }
        return String(decoding: digits, as: UTF8.self)
    }

    private static func decode(
        _ digits: [UInt8], sixtyTwo: UInt8, sixtyThree: UInt8
    ) -> [UInt8]? {
        guard digits.count % 4 != 1 else { return nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(digits.count / 4 * 3 + 2)
        var value: UInt32 = 0
        var bits = 0
        for digit in digits {
            let six: UInt8
            switch digit {
            case UInt8(ascii: "A")...UInt8(ascii: "Z"): six = digit - UInt8(ascii: "A")
            case UInt8(ascii: "a")...UInt8(ascii: "z"): six = digit - UInt8(ascii: "a") + 26
            case UInt8(ascii: "0")...UInt8(ascii: "9"): six = digit - UInt8(ascii: "0") + 52
            case sixtyTwo: six = 62
            case sixtyThree: six = 63
            default: return nil
            }
            value = value << 6 | UInt32(six)
            bits += 6
            if bits >= 8 {
                bits -= 8
                bytes.append(UInt8(truncatingIfNeeded: value >> UInt32(bits)))
            }
        }
        // Unused bits must be zero, or two strings would decode to the same bytes.
        guard value & (1 << UInt32(bits) - 1) == 0 else { return nil }
        return bytes
    }
}

/// Unpadded base32 (RFC 4648 §6), which is easy to type and is what authenticator apps expect.
public enum Base32 {
    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".utf8)

    public static func encode(_ bytes: [UInt8]) -> String {
        var text: [UInt8] = []
        var (bits, count) = (0, 0)
        for byte in bytes {
            bits = bits << 8 | Int(byte)
            count += 8
            while count >= 5 {
                count -= 5
                text.append(Self.alphabet[bits >> count & 31])
            }
            bits &= 1 << count - 1
        }
        if count > 0 { text.append(Self.alphabet[bits << (5 - count) & 31]) }
        return String(decoding: text, as: UTF8.self)
    }

    /// Decodes base32, ignoring case, spaces and padding. Returns `nil` for an invalid character.
    public static func decode(_ text: String) -> [UInt8]? {
        var bytes: [UInt8] = []
        var (bits, count) = (0, 0)
        for letter in text.uppercased().utf8
        where letter != UInt8(ascii: " ") && letter != UInt8(ascii: "=") {
            guard let value = Self.alphabet.firstIndex(of: letter) else { return nil }
            bits = bits << 5 | value
            count += 5
            if count >= 8 {
                count -= 8
                bytes.append(UInt8(bits >> count & 255))
            }
            bits &= 1 << count - 1
        }
        return bytes
    }
}

extension String {
    /// Formats a number that isn't negative, with leading zeros up to `width` digits.
    public init(_ number: some BinaryInteger, radix: Int = 10, width: Int) {
        let digits = String(number, radix: radix)
        self = String(repeating: "0", count: Swift.max(0, width - digits.utf8.count)) + digits
    }

    /// Returns the longest prefix of whole scalars that fits in `limit` bytes of UTF-8.
    public func prefix(bytes limit: Int) -> String {
        var text = String.UnicodeScalarView()
        var bytes = 0
        for scalar in self.unicodeScalars {
            bytes += UTF8.width(scalar)
            guard bytes <= limit else { break }
            text.append(scalar)
        }
        return String(text)
    }
}
