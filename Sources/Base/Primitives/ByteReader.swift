/// An error in decoding a binary format. Decoders throw it on malformed input and never trap.
public enum FormatError: Error, Equatable, Sendable {
    /// The input ends inside the field at `offset`.
    case truncated(offset: Int)
    /// The field at `offset` has an invalid value.
    case invalid(field: String, offset: Int)
    /// Unexpected bytes follow the last field.
    case trailing(count: Int)
    /// A length or count exceeds its limit.
    case tooLarge(field: String, size: Int, limit: Int)
    /// This release cannot read the format's version.
    case unknownVersion(Int)
    /// The stored checksum does not match the data.
    case checksumMismatch(recorded: UInt32, computed: UInt32)
}

extension FormatError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .truncated(let offset): "unexpected end of data at offset \(offset)"
        case .invalid(let field, let offset): "invalid \(field) at offset \(offset)"
        case .trailing(let count): "\(count) unexpected trailing bytes"
        case .tooLarge(let field, let size, let limit):
            "\(field) is too large (\(size); the limit is \(limit))"
        case .unknownVersion(let version): "unsupported format version \(version)"
        case .checksumMismatch(let recorded, let computed):
            "checksum mismatch (recorded \(recorded), computed \(computed))"
        }
    }
}

/// Decodes the fields written by `ByteWriter`. Every read throws `FormatError.truncated` if the
/// input is too short.
///
/// The generic methods are inlinable. Unspecialized, decoding a message of thirty fields takes 2.5
/// µs instead of 0.8.
public struct ByteReader: Sendable {
    @usableFromInline let bytes: ArraySlice<UInt8>
    /// An index of `bytes`, or their end. So differences from it can't overflow.
    @usableFromInline var position: Int

    public init(_ bytes: [UInt8]) { self.init(bytes[...]) }

    @inlinable
    public init(_ bytes: ArraySlice<UInt8>) {
        self.bytes = bytes
        self.position = bytes.startIndex
    }

    /// The number of bytes read so far.
    @inlinable
    public var offset: Int { self.position &- self.bytes.startIndex }
    @inlinable
    public var remaining: Int { self.bytes.endIndex &- self.position }

    @inlinable
    public mutating func read<Number: FixedWidthInteger>(
        _ type: Number.Type = Number.self
    ) throws(FormatError) -> Number {
        Number(littleEndian: try self.load(type))
    }

    @inlinable
    public mutating func readBigEndian<Number: FixedWidthInteger>(
        _ type: Number.Type = Number.self
    ) throws(FormatError) -> Number {
        Number(bigEndian: try self.load(type))
    }

    @inlinable
    mutating func load<Number: FixedWidthInteger>(
        _ type: Number.Type
    ) throws(FormatError) -> Number {
        let size = MemoryLayout<Number>.size
        guard self.remaining >= size else { throw .truncated(offset: self.offset) }
        let start = self.offset
        self.position &+= size
        return self.bytes.withUnsafeBytes {
            $0.loadUnaligned(fromByteOffset: start, as: Number.self)
        }
    }

    @inlinable
    public mutating func readBool(field: String = "flag") throws(FormatError) -> Bool {
        let at = self.offset
        switch try self.read(UInt8.self) {
        case 0: return false
        case 1: return true
        default: throw .invalid(field: field, offset: at)
        }
    }

    /// Reads a one-byte format version.
    ///
    /// - Throws: `FormatError.unknownVersion` unless it equals `known`.
    @inlinable
    public mutating func readVersion(_ known: UInt8) throws(FormatError) {
        let version = try self.read(UInt8.self)
        guard version == known else { throw .unknownVersion(Int(version)) }
    }

    /// Reads exactly `count` bytes that have no length prefix.
    @inlinable
    public mutating func readRaw(_ count: Int) throws(FormatError) -> ArraySlice<UInt8> {
        guard count >= 0, self.remaining >= count else { throw .truncated(offset: self.offset) }
        defer { self.position += count }
        return self.bytes[self.position..<self.position + count]
    }

    /// Reads all remaining bytes.
    public mutating func readRest() -> ArraySlice<UInt8> {
        defer { self.position = self.bytes.endIndex }
        return self.bytes[self.position...]
    }

    /// Reads length-prefixed bytes.
    ///
    /// - Throws: `FormatError.tooLarge` if there are more than `limit`.
    @inlinable
    public mutating func readBytes(
        field: String = "bytes", limit: Int = .max
    ) throws(FormatError) -> ArraySlice<UInt8> {
        let count = Int(try self.read(UInt32.self))
        guard count <= limit else {
            throw .tooLarge(field: field, size: count, limit: limit)
        }
        return try self.readRaw(count)
    }

    /// Reads a length-prefixed string.
    ///
    /// - Throws: `FormatError.tooLarge` if it has more than `limit` bytes, or `.invalid` if it is
    ///   not valid UTF-8.
    public mutating func readString(
        field: String = "text", limit: Int = .max
    ) throws(FormatError) -> String {
        let at = self.offset
        let utf8 = try self.readBytes(field: field, limit: limit)
        guard let text = String(validatingBytes: utf8) else {
            throw .invalid(field: field, offset: at)
        }
        return text
    }

    @inlinable
    public mutating func readOptional<Value>(
        _ read: (inout ByteReader) throws(FormatError) -> Value
    ) throws(FormatError) -> Value? {
        try self.readBool(field: "presence") ? try read(&self) : nil
    }

    /// Reads a count followed by that many elements.
    ///
    /// - Throws: `FormatError.tooLarge` if the count exceeds `limit` or the number of remaining
    ///   bytes.
    @inlinable
    public mutating func readArray<Element>(
        field: String = "array", limit: Int = .max,
        _ read: (inout ByteReader) throws(FormatError) -> Element
    ) throws(FormatError) -> [Element] {
        let count = Int(try self.read(UInt32.self))
        // The count is untrusted. Without the second bound, four bytes of input could make
        // `reserveCapacity` allocate space for billions of elements.
        guard count <= limit, count <= self.remaining else {
            throw .tooLarge(field: field, size: count, limit: min(limit, self.remaining))
        }
        var elements: [Element] = []
        elements.reserveCapacity(count)
        for _ in 0..<count { elements.append(try read(&self)) }
        return elements
    }

    /// Checks that the whole input has been read.
    ///
    /// - Throws: `FormatError.trailing` if bytes remain.
    public func finish() throws(FormatError) {
        if self.remaining > 0 { throw .trailing(count: self.remaining) }
    }
}

extension ByteReader {
    /// The bound on counters. They count up from zero, so no valid one is close to overflowing.
    public static let counterLimit: UInt64 = 1 << 62

    /// Reads a counter or an offset, to which the caller can add without overflow.
    public mutating func readCounter(field: String) throws(FormatError) -> UInt64 {
        let at = self.offset
        let value = try self.read(UInt64.self)
        guard value < Self.counterLimit else { throw .invalid(field: field, offset: at) }
        return value
    }

    public mutating func readTerm() throws(FormatError) -> Term {
        Term(try self.readCounter(field: "term"))
    }

    public mutating func readIndex() throws(FormatError) -> LogIndex {
        LogIndex(try self.readCounter(field: "index"))
    }
}

extension String {
    /// Decodes the UTF-8 of a field, or returns `nil` if it is invalid.
    public init?(validatingBytes bytes: ArraySlice<UInt8>) {
        guard let text = bytes.withUnsafeBufferPointer(String.validated) else { return nil }
        self = text
    }

    @usableFromInline static func validated(_ bytes: UnsafeBufferPointer<UInt8>) -> String? {
        // Most text is ASCII, for which the standard library's generic validation is needless.
        bytes.reduce(0, |) < 0x80
            ? String(decoding: bytes, as: UTF8.self) : String(validating: bytes, as: UTF8.self)
    }
}
