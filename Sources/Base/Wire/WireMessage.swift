// Wire defines the encoding of traffic between nodes, without doing any I/O. `WireMessage` is the
// protocol for values that are sent or logged. `FrameHeader` documents the framing, and
// `FrameDecoder` parses it from a stream. PeerTransport builds calls on these frames.

import Primitives

/// A value that is sent between nodes or stored in the log.
///
/// Derive the codec with `@Wire`. `init(from:)` throws a `FormatError` on truncated or invalid
/// input and never traps.
public protocol WireMessage: Sendable {
    func encode(into writer: inout ByteWriter)
    init(from reader: inout ByteReader) throws(FormatError)
    /// Adds the size of the encoding, and whether it would be decoded.
    func measure(into tally: inout WireTally)
}

extension WireMessage {
    /// The encoded message.
    public var encoded: [UInt8] {
        // Most messages fit. An empty array would be reallocated four times on the way there.
        var writer = ByteWriter(capacity: 128)
        self.encode(into: &writer)
        return writer.bytes
    }

    /// The size of `encoded`, or `nil` if that wouldn't decode to this message.
    public var checkedSize: Int? {
        var tally = WireTally()
        self.measure(into: &tally)
        return tally.isValid ? tally.sizeBytes : nil
    }

    /// Runs a handwritten codec. A type that is common in requests does better by hand too.
    public func measure(into tally: inout WireTally) {
        tally.add(encoding: self.encode, decoding: Self.init(from:))
    }

    /// Decodes a message.
    ///
    /// - Throws: `FormatError` if the bytes are malformed or continue after the message.
    public init(decoding bytes: [UInt8]) throws(FormatError) {
        try self.init(decoding: bytes[...])
    }

    /// Decodes a message from an `ArraySlice`, with the same checks as for an array.
    public init(decoding bytes: ArraySlice<UInt8>) throws(FormatError) {
        var reader = ByteReader(bytes)
        try self.init(from: &reader)
        try reader.finish()
    }
}
