import Primitives
import Wire

/// The SHA-256 of a `BearerToken` or recovery code. It identifies a session, invitation or link
/// within its slot.
public struct TokenHash: Hashable, Sendable, CustomStringConvertible {
    public static let bytes = 32
    public let sha256: [UInt8]

    /// Returns `nil` unless there are exactly 32 bytes.
    public init?(sha256: [UInt8]) {
        guard sha256.count == Self.bytes else { return nil }
        self.sha256 = sha256
    }

    /// A prefix of the hash, which is safe to log.
    public var description: String { Hex.encode(self.sha256.prefix(8)) }
}

extension TokenHash: WireMessage {
    public func encode(into writer: inout ByteWriter) { writer.writeRaw(self.sha256) }

    public func measure(into tally: inout WireTally) {
        tally.add(bytes: Self.bytes)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        self.sha256 = Array(try reader.readRaw(Self.bytes))
    }
}
