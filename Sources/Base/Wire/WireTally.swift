import Primitives

/// The size of a message's encoding, and whether a decoder would accept it.
///
/// Decoders enforce a message's limits. A node passes its own requests on as values, and these may
/// hold a client's input. So `WireMessage.measure(into:)` visits the fields as the encoder would,
/// and compares each with the limit that the decoder has. `@Wire` derives all three from one list.
public struct WireTally {
    /// The size of the fields so far.
    public var sizeBytes = 0
    /// Whether the fields so far would be decoded as they are.
    public var isValid = true

    @inlinable
    public init() {}

    /// Notes a rule that the decoder checks.
    @inlinable
    public mutating func require(_ holds: Bool) { if !holds { self.isValid = false } }

    /// Adds a field of a fixed size.
    @inlinable
    public mutating func add(bytes: Int) { self.sizeBytes += bytes }

    /// Adds an `Int`, or the length of a collection.
    @inlinable
    public mutating func add(count: Int, limit: Int) { self.add(count: count, limit: 0...limit) }

    @inlinable
    public mutating func add(count: Int, limit: ClosedRange<Int>) {
        self.sizeBytes += 4
        self.require(limit.contains(count) && UInt32(exactly: count) != nil)
    }

    /// Adds a string or a byte array, with its length.
    @inlinable
    public mutating func add(length: Int, limit: Int = .max) {
        self.add(length: length, limit: 0...limit)
    }

    @inlinable
    public mutating func add(length: Int, limit: ClosedRange<Int>) {
        self.add(count: length, limit: limit)
        self.sizeBytes += length
    }

    /// Compares an integer with its limit.
    @inlinable
    public mutating func require<Number: FixedWidthInteger>(_ value: Number, limit: Number) {
        self.require(value, limit: 0...limit)
    }

    @inlinable
    public mutating func require<Number: FixedWidthInteger>(
        _ value: Number, limit: ClosedRange<Number>
    ) {
        self.require(limit.contains(value))
    }

    /// Adds a value by running its codec. That is always right, and suits whatever is rare in
    /// requests.
    public mutating func add<Value>(
        encoding encode: (inout ByteWriter) -> Void,
        decoding decode: (inout ByteReader) throws -> Value
    ) {
        var writer = ByteWriter()
        encode(&writer)
        self.sizeBytes += writer.bytes.count
        var reader = ByteReader(writer.bytes)
        do { _ = try decode(&reader) } catch { self.isValid = false }
    }
}
