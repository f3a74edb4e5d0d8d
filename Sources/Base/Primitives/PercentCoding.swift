/// Percent-encoding (RFC 3986 §2.1) in the canonical form that signatures use: uppercase digits,
/// with all but the unreserved bytes escaped.
public enum PercentCoding {
    private static let digits = Array("0123456789ABCDEF".utf8)

    /// Escapes every byte except ASCII alphanumerics, `-`, `_`, `.`, `~` and optionally `/`.
    ///
    /// It is inlinable, because generic iteration takes 500 instructions per byte.
    @inlinable public static func encode(
        _ bytes: some Sequence<UInt8>, keepingSlashes: Bool = false
    ) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(bytes.underestimatedCount)
        Self.append(bytes, keepingSlashes: keepingSlashes, to: &text)
        return text
    }

    /// Appends the result of `encode`.
    @inlinable public static func append(
        _ bytes: some Sequence<UInt8>, keepingSlashes: Bool = false, to text: inout [UInt8]
    ) {
        func append(_ bytes: UnsafeBufferPointer<UInt8>) {
            Self.escape(bytes, keepingSlashes: keepingSlashes, to: &text)
        }
        bytes.withContiguousStorageIfAvailable(append)
            ?? Array(bytes).withUnsafeBufferPointer(append)
    }

    @usableFromInline static func escape(
        _ bytes: UnsafeBufferPointer<UInt8>, keepingSlashes: Bool, to text: inout [UInt8]
    ) {
        func isEscaped(_ byte: UInt8) -> Bool {
            !Self.isUnreserved(byte) && !(keepingSlashes && byte == UInt8(ascii: "/"))
        }
        var rest = bytes[...]
        while let place = rest.firstIndex(where: isEscaped) {
            text.append(bytes: UnsafeBufferPointer(rebasing: rest[..<place]))
            text.append(pattern: "%00") { escape in
                escape[1] = Self.digits[Int(bytes[place] >> 4)]
                escape[2] = Self.digits[Int(bytes[place] & 15)]
            }
            rest = bytes[(place + 1)...]
        }
        text.append(bytes: UnsafeBufferPointer(rebasing: rest))
    }

    /// Decodes each escape once and leaves `+` unchanged. Returns `nil` if a `%` is not followed by
    /// two hexadecimal digits.
    public static func decode(_ text: ArraySlice<UInt8>) -> [UInt8]? {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count)
        var position = text.startIndex
        while position < text.endIndex {
            guard text[position] == UInt8(ascii: "%") else {
                bytes.append(text[position])
                position += 1
                continue
            }
            guard position + 2 < text.endIndex, let high = Hex.digit(text[position + 1]),
                let low = Hex.digit(text[position + 2])
            else { return nil }
            bytes.append(high << 4 | low)
            position += 3
        }
        return bytes
    }

    /// Like `decode`, but also returns `nil` if `String(checking:)` refuses the result.
    public static func decodeText(_ text: ArraySlice<UInt8>) -> String? {
        guard text.contains(UInt8(ascii: "%")) else { return String(checking: text) }
        return Self.decode(text).flatMap { String(checking: $0) }
    }

    /// Like `decode`, for a name or value of a form, in which `+` stands for a space.
    public static func decodeForm(_ text: some Sequence<UInt8>) -> [UInt8]? {
        Self.decode(text.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }[...])
    }

    /// Escapes only non-ASCII bytes, for URLs that a user typed without encoding them.
    public static func escapeBeyondASCII(_ text: some StringProtocol) -> String {
        let escaped = text.utf8.flatMap { $0 < 0x80 ? [$0] : Self.encode([$0]) }
        return String(repairing: escaped)
    }

    @inlinable static func isUnreserved(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "a")...UInt8(ascii: "z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"),
            UInt8(ascii: "."), UInt8(ascii: "~"):
            true
        default: false
        }
    }
}
