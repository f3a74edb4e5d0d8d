package import Primitives

/// The secret that a client has for a session, an invitation or a link: `hf_SLOT_RANDOM`. The slot says which group
/// knows it. That group stores only the secret's SHA-256.
package struct PersonalSecret: Equatable, Sendable {
    package enum Kind: String, Sendable {
        case session = "hf"
        case invitation = "hi"
        case link = "hl"
    }

    /// How many random bytes a new secret has.
    package static let randomBytes = 24

    package let kind: Kind
    package let slot: Slot
    package let text: String

    package init(_ kind: Kind, in slot: Slot, random: [UInt8]) {
        let digits = Hex.encode([UInt8(slot.rawValue >> 8), UInt8(slot.rawValue & 0xff)])
        self.kind = kind
        self.slot = slot
        self.text = "\(kind.rawValue)_\(digits)_\(Base64.encodeForURL(random))"
    }

    /// Nil for a text that can't be a secret.
    package init?(_ text: String) {
        let words = text.split(separator: "_", maxSplits: 2)
        guard words.count == 3, let kind = Kind(rawValue: String(words[0])),
            words[1].utf8.count == 4, let slot = UInt16(words[1], radix: 16)
        else { return nil }
        self.kind = kind
        self.slot = Slot(rawValue: slot)
        self.text = text
    }
}
