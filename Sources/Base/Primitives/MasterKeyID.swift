/// Identifies a master key. The ID is derived from the key, so it also serves as a key commitment.
public struct MasterKeyID: Hashable, Comparable, Sendable, CustomStringConvertible {
    public static let sizeBytes = 16
    public let bytes: [UInt8]

    /// Returns `nil` unless there are exactly 16 bytes.
    public init?(bytes: [UInt8]) {
        guard bytes.count == Self.sizeBytes else { return nil }
        self.bytes = bytes
    }

    /// Parses the 32 hexadecimal digits of `description`.
    public init?(_ text: some StringProtocol) {
        guard let bytes = Hex.decode(text) else { return nil }
        self.init(bytes: bytes)
    }

    public static func < (a: Self, b: Self) -> Bool {
        a.bytes.lexicographicallyPrecedes(b.bytes)
    }

    public var description: String { Hex.encode(self.bytes) }
}

/// The unencrypted header of a wrapped secret: version 1 and the ID of the master key. `MasterKey`
/// describes the rest.
public enum WrappedSecret {
    public static let version: UInt8 = 1
    public static let headBytes = 1 + MasterKeyID.sizeBytes

    /// Returns the ID of the key that wrapped a secret, or `nil` if the header is invalid.
    public static func masterKey(of envelope: [UInt8]) -> MasterKeyID? {
        guard envelope.count > Self.headBytes, envelope[0] == Self.version else { return nil }
        return MasterKeyID(bytes: Array(envelope[1..<Self.headBytes]))
    }
}
