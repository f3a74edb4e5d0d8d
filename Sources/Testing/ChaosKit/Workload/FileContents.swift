import Primitives

/// Translates between the values of a history and the bytes that stand for them.
@Memberwise package struct FileContents: Sendable {
    /// What a read returns for content that was never written.
    package static let corrupt = UInt64.max
    /// The bound on sizes. It is a power of ten, so that a value's last digits are its size.
    static let maxBytes = 100_000_000

    package let seed: UInt64

    /// Returns the value of the write with this number.
    package static func value(_ number: Int, sizeBytes: Int) -> UInt64 {
        UInt64(number * Self.maxBytes + sizeBytes)
    }

    static func sizeBytes(of value: UInt64) -> Int { Int(value % UInt64(Self.maxBytes)) }

    package func bytes(of value: UInt64) -> [UInt8] {
        Array("\(value)\n".utf8)
            + SeededContent(seed: self.seed ^ value, sizeBytes: Self.sizeBytes(of: value)).bytes
    }

    package func value(of bytes: [UInt8]) -> UInt64 {
        let digits = String(decoding: bytes.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
        guard let value = UInt64(digits), bytes == self.bytes(of: value) else {
            return Self.corrupt
        }
        return value
    }
}
