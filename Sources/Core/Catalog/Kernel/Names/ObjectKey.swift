import Primitives
import Wire

/// The key of an object: 1 to 1,024 bytes of UTF-8.
///
/// Keys are compared and ordered bytewise, so they can't be a `String`, whose equality treats
/// different Unicode normalization forms as the same.
public struct ObjectKey: Hashable, Comparable, Sendable, CustomStringConvertible {
    public let utf8: [UInt8]

    /// Returns `nil` if the key is empty, too long or not valid UTF-8.
    public init?(utf8: [UInt8]) {
        guard CatalogLimits.objectKeyBytes.contains(utf8.count),
            Self.isWellFormed(utf8)
        else { return nil }
        self.utf8 = utf8
    }

    public init?(_ text: String) { self.init(utf8: Array(text.utf8)) }

    /// Wraps a key read from a row, which was validated when the row was written.
    init(stored utf8: [UInt8]) { self.utf8 = utf8 }

    public static func < (a: Self, b: Self) -> Bool { a.utf8.lexicographicallyPrecedes(b.utf8) }
    public var description: String { String(repairing: self.utf8) }

    static func isWellFormed(_ bytes: [UInt8]) -> Bool {
        // Most keys are ASCII, and can skip the cost of creating a `String`.
        bytes.allSatisfy { $0 < 0x80 } || String(checking: bytes) != nil
    }
}

extension ObjectKey: WireMessage {
    public func encode(into writer: inout ByteWriter) { writer.writeBytes(self.utf8) }

    public func measure(into tally: inout WireTally) {
        tally.add(length: self.utf8.count)
        tally.require(Self(utf8: self.utf8) != nil)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let utf8 = try reader.readBytes(
            field: "object key", limit: CatalogLimits.objectKeyBytes.upperBound)
        guard let key = Self(utf8: Array(utf8)) else {
            throw .invalid(field: "object key", offset: at)
        }
        self = key
    }
}
