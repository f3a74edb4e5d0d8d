import Primitives

/// An identifier or an enum is encoded as its raw value. These are inlinable for the same reason as
/// `ByteReader`'s methods.
extension WireMessage where Self: RawRepresentable, RawValue: FixedWidthInteger {
    @inlinable
    public func encode(into writer: inout ByteWriter) { writer.write(self.rawValue) }

    @inlinable
    public func measure(into tally: inout WireTally) {
        tally.add(bytes: RawValue.bitWidth / 8)
        tally.require(Self(rawValue: self.rawValue) != nil)
    }

    @inlinable
    public init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let value = Self(rawValue: try reader.read()) else {
            throw .invalid(field: "raw value", offset: at)
        }
        self = value
    }
}

extension Epoch: WireMessage {}
extension GroupID: WireMessage {}
extension NodeID: WireMessage {}
extension Partition: WireMessage {}
extension Slot: WireMessage {}

extension LogIndex: WireMessage {
    public func measure(into tally: inout WireTally) {
        tally.add(bytes: 8)
        tally.require(self.rawValue < ByteReader.counterLimit)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        self = try reader.readIndex()
    }
}

extension Term: WireMessage {
    public func measure(into tally: inout WireTally) {
        tally.add(bytes: 8)
        tally.require(self.rawValue < ByteReader.counterLimit)
    }

    public init(from reader: inout ByteReader) throws(FormatError) { self = try reader.readTerm() }
}

extension NodeRoles: WireMessage {
    public func measure(into tally: inout WireTally) {
        tally.add(bytes: 1)
        tally.require(self.isValid)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        self.init(rawValue: try reader.read())
        guard self.isValid else { throw .invalid(field: "roles", offset: reader.offset - 1) }
    }
}

extension Timestamp: WireMessage {
    @inlinable
    public func encode(into writer: inout ByteWriter) { writer.write(self.milliseconds) }

    @inlinable
    public func measure(into tally: inout WireTally) { tally.add(bytes: 8) }

    @inlinable
    public init(from reader: inout ByteReader) throws(FormatError) {
        self.init(milliseconds: try reader.read())
    }
}

/// Nanoseconds. A negative duration is encoded as zero.
extension Duration: WireMessage {
    @inlinable
    public func encode(into writer: inout ByteWriter) {
        writer.write(max(0, self.wholeNanoseconds))
    }

    @inlinable
    public func measure(into tally: inout WireTally) {
        tally.add(bytes: 8)
        tally.require(self >= .zero && self == .nanoseconds(self.wholeNanoseconds))
    }

    @inlinable
    public init(from reader: inout ByteReader) throws(FormatError) {
        let nanoseconds = try reader.read(Int64.self)
        // The accepted range is `0...limit`, so this rejects only a negative duration, which the
        // encoder never writes.
        try reader.check(nanoseconds, field: "duration", limit: Int64.max)
        self = .nanoseconds(nanoseconds)
    }
}

extension ChunkName: WireMessage {
    @inlinable
    public func encode(into writer: inout ByteWriter) {
        writer.write(self.high)
        writer.write(self.low)
    }

    @inlinable
    public func measure(into tally: inout WireTally) { tally.add(bytes: 16) }

    @inlinable
    public init(from reader: inout ByteReader) throws(FormatError) {
        self.init(high: try reader.read(), low: try reader.read())
    }
}

extension ClusterID: WireMessage {
    public func encode(into writer: inout ByteWriter) { writer.writeRaw(self.bytes) }

    public init(from reader: inout ByteReader) throws(FormatError) {
        guard let id = Self(bytes: Array(try reader.readRaw(16))) else {
            throw .invalid(field: "ID", offset: reader.offset)
        }
        self = id
    }
}

extension MasterKeyID: WireMessage {
    public func encode(into writer: inout ByteWriter) { writer.writeRaw(self.bytes) }

    public init(from reader: inout ByteReader) throws(FormatError) {
        guard let id = Self(bytes: Array(try reader.readRaw(Self.sizeBytes))) else {
            throw .invalid(field: "ID", offset: reader.offset)
        }
        self = id
    }
}
