import Gateway
import Primitives
import Wire

/// Positions in listings, which clients pass back as opaque strings.
extension WireMessage {
    var cursorText: String { Base64.encodeForURL(self.encoded) }

    init(cursor text: String, field: String = "cursor") throws {
        guard let value = try? Self(decoding: Base64.decodeForURL(text) ?? []) else {
            throw Refusal.invalidCursor(field)
        }
        self = value
    }
}
