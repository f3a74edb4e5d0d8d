import Primitives

/// The secret of a session, invitation or link, in the form `hf_SLOT_RANDOM`. The slot identifies
/// the group that can verify it. That group stores only its `TokenHash`.
public struct BearerToken: Equatable, Sendable {
    /// The token's purpose. The raw value is its prefix.
    public enum Kind: String, Sendable {
        case session = "hf"
        case invitation = "hi"
        case link = "hl"
        case confirmation = "hc"
    }

    /// The number of random bytes in a new token.
    public static let randomBytes = 24
    /// The length of a token's text.
    public static let textBytes = "hf_0000_".utf8.count + Self.randomBytes / 3 * 4

    public let kind: Kind
    public let slot: Slot
    public let text: String

    public init(_ kind: Kind, in slot: Slot, random: [UInt8]) {
        let digits = Hex.encode([UInt8(slot.rawValue >> 8), UInt8(slot.rawValue & 0xff)])
        self.kind = kind
        self.slot = slot
        self.text = "\(kind.rawValue)_\(digits)_\(Base64.encodeForURL(random))"
    }

    /// Parses a token. Returns `nil` if it is malformed.
    public init?(_ text: String) {
        var text = text
        guard let (kind, slot) = text.withUTF8(Self.parse) else { return nil }
        self.kind = kind
        self.slot = slot
        self.text = text
    }

    private static func parse(_ bytes: UnsafeBufferPointer<UInt8>) -> (Kind, Slot)? {
        let separator = UInt8(ascii: "_")
        guard bytes.count > 8, bytes[2] == separator, bytes[7] == separator,
            let kind = Kind(rawValue: String(repairing: bytes[..<2]))
        else { return nil }
        var slot: UInt16 = 0
        for byte in bytes[3..<7] {
            guard let digit = Hex.digit(byte) else { return nil }
            slot = slot << 4 | UInt16(digit)
        }
        return (kind, Slot(rawValue: slot))
    }

    /// Returns the path of the web app's page at which a user accepts this invitation.
    public func invitationPath(for user: UserName) -> String {
        "/ui/#/invitation/\(user)/\(self.text)"
    }
}
