/// Encodes the fields of a binary format, with little-endian integers.
///
/// The generic methods are inlinable, for the same reason as in `ByteReader`.
public struct ByteWriter: Sendable {
    @usableFromInline var storage: [UInt8]

    /// The bytes written so far.
    @inlinable
    public var bytes: [UInt8] { self.storage }

    @inlinable
    public init(capacity: Int = 0) {
        self.storage = []
        self.storage.reserveCapacity(capacity)
    }

    @inlinable
    public var count: Int { self.storage.count }

    /// Writes a little-endian integer.
    @inlinable
    public mutating func write<Number: FixedWidthInteger>(_ number: Number) {
        withUnsafeBytes(of: number.littleEndian) { self.storage.append(contentsOf: $0) }
    }

    /// Writes a big-endian integer, for keys that must sort by it.
    @inlinable
    public mutating func writeBigEndian<Number: FixedWidthInteger>(_ number: Number) {
        withUnsafeBytes(of: number.bigEndian) { self.storage.append(contentsOf: $0) }
    }

    @inlinable
    public mutating func write(_ flag: Bool) { self.storage.append(flag ? 1 : 0) }

    /// Writes bytes without a length prefix. Use it only for fixed-size fields and the last field.
    @inlinable
    public mutating func writeRaw(_ raw: some Collection<UInt8>) {
        self.storage.append(contentsOf: raw)
    }

    /// Writes bytes with a `UInt32` length prefix.
    @inlinable
    public mutating func writeBytes(_ field: some Collection<UInt8>) {
        self.write(UInt32(field.count))
        self.storage.append(contentsOf: field)
    }

    /// Writes UTF-8 with a `UInt32` length prefix.
    @inlinable
    public mutating func writeString(_ text: String) { self.writeBytes(text.utf8) }

    /// Writes a presence flag, followed by the value if there is one.
    @inlinable
    public mutating func writeOptional<Value>(
        _ value: Value?, _ write: (inout ByteWriter, Value) -> Void
    ) {
        self.write(value != nil)
        if let value { write(&self, value) }
    }

    /// Writes a `UInt32` count followed by the elements.
    @inlinable
    public mutating func writeArray<Elements: Collection>(
        _ elements: Elements, _ write: (inout ByteWriter, Elements.Element) -> Void
    ) {
        self.write(UInt32(elements.count))
        for element in elements { write(&self, element) }
    }
}
