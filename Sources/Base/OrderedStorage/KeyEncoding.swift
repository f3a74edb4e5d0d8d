import Primitives

/// Encodes tuples as keys that sort in tuple order.
///
/// Integers are big-endian and of fixed width. A byte string that is not the last component is
/// *escaped*: each `00` becomes `00 FF`, and `00 01` terminates it. A string then sorts before any
/// longer string that it is a prefix of, whatever follows. (This is the scheme of FoundationDB's
/// tuple layer and CockroachDB's `EncodeBytesAscending`.) The last component needs no terminator
/// and is written *raw*.
public struct KeyWriter: Sendable {
    static let escape: UInt8 = 0x00
    static let escapedZero: UInt8 = 0xff
    static let terminator: UInt8 = 0x01

    private var writer: ByteWriter

    public init(capacity: Int = 32) { self.writer = ByteWriter(capacity: capacity) }

    public var key: [UInt8] { self.writer.bytes }

    /// Appends an integer that sorts in ascending order.
    public mutating func write<Number: FixedWidthInteger>(_ number: Number) {
        // Flip the sign bit, or negative numbers would sort after positive ones.
        self.writer.writeBigEndian(Number.isSigned ? number ^ Number.min : number)
    }

    /// Appends an integer that sorts in descending order.
    public mutating func writeDescending<Number: FixedWidthInteger>(_ number: Number) {
        self.write(~number)
    }

    /// Appends a byte string that other components may follow.
    public mutating func writeEscaped(_ bytes: some Sequence<UInt8>) {
        self.writeEscapedPrefix(bytes)
        self.writer.writeRaw([Self.escape, Self.terminator])
    }

    /// Appends an escaped byte string without its terminator. `KeyRange(prefix:)` of the resulting
    /// key covers every string that starts with `bytes`.
    public mutating func writeEscapedPrefix(_ bytes: some Sequence<UInt8>) {
        // Prefer contiguous storage. This function is not specialized for other modules, and a
        // generic iterator costs more per byte than the escaping does.
        let isWritten: Void? = bytes.withContiguousStorageIfAvailable { self.escape($0) }
        if isWritten == nil { Array(bytes).withUnsafeBufferPointer { self.escape($0) } }
    }

    private mutating func escape(_ bytes: UnsafeBufferPointer<UInt8>) {
        for byte in bytes {
            self.writer.write(byte)
            if byte == Self.escape { self.writer.write(Self.escapedZero) }
        }
    }

    /// Appends a byte string that is the last component or has a fixed length.
    public mutating func writeRaw(_ bytes: some Collection<UInt8>) {
        self.writer.writeRaw(bytes)
    }
}

/// Decodes the components of a key written by `KeyWriter`. Malformed input throws a `FormatError`
/// and never traps.
public struct KeyReader: Sendable {
    private var reader: ByteReader

    public init(_ key: [UInt8]) { self.reader = ByteReader(key) }

    public mutating func read<Number: FixedWidthInteger>(
        _ type: Number.Type = Number.self
    ) throws(FormatError) -> Number {
        let number = try self.reader.readBigEndian(type)
        return Number.isSigned ? number ^ Number.min : number
    }

    public mutating func readDescending<Number: FixedWidthInteger>(
        _ type: Number.Type = Number.self
    ) throws(FormatError) -> Number {
        ~(try self.read(type))
    }

    public mutating func readEscaped(field: String = "escaped") throws(FormatError) -> [UInt8] {
        var bytes: [UInt8] = []
        while true {
            let byte = try self.reader.read(UInt8.self)
            guard byte == KeyWriter.escape else {
                bytes.append(byte)
                continue
            }
            let at = self.reader.offset
            switch try self.reader.read(UInt8.self) {
            case KeyWriter.escapedZero: bytes.append(0)
            case KeyWriter.terminator: return bytes
            default: throw .invalid(field: field, offset: at)
            }
        }
    }

    /// Reads exactly `count` raw bytes.
    public mutating func readRaw(_ count: Int) throws(FormatError) -> [UInt8] {
        Array(try self.reader.readRaw(count))
    }

    /// Reads the remaining bytes as the raw last component.
    public mutating func readRest() -> [UInt8] { Array(self.reader.readRest()) }

    /// Checks that the whole key has been read.
    ///
    /// - Throws: `FormatError.trailing` if bytes remain.
    public func finish() throws(FormatError) { try self.reader.finish() }
}
