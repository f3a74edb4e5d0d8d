import Primitives

extension JSONValue {
    /// The compact UTF-8 encoding.
    public var bytes: [UInt8] {
        // Without escapes, this leaves a byte after each value, for a comma or a line feed.
        func size(of value: JSONValue) -> Int {
            switch value {
            case .null, .bool: 6
            case .number(let text), .text(let text): text.utf8.count + 3
            case .array(let elements): elements.reduce(3) { $0 + size(of: $1) }
            case .encodedObject(let members): members.count + 3
            case .object(let members):
                members.reduce(3) { sum, member in
                    sum + 3 + member.name.utf8.count + size(of: member.value)
                }
            }
        }
        var bytes: [UInt8] = []
        // Growing would briefly take up to three times the memory of a large document.
        bytes.reserveCapacity(size(of: self))
        self.write(to: &bytes)
        return bytes
    }

    /// The compact encoding, followed by a line feed.
    public var line: [UInt8] { self.bytes + [UInt8(ascii: "\n")] }

    func write(to bytes: inout [UInt8]) {
        switch self {
        case .null: bytes.append(literal: "null")
        case .bool(let value): bytes.append(literal: value ? "true" : "false")
        case .number(let digits): bytes.append(utf8Of: digits)
        case .text(let text): Self.write(text, to: &bytes)
        case .array(let elements):
            bytes.append(UInt8(ascii: "["))
            for (position, element) in elements.enumerated() {
                if position > 0 { bytes.append(UInt8(ascii: ",")) }
                element.write(to: &bytes)
            }
            bytes.append(UInt8(ascii: "]"))
        case .object(let members):
            bytes.append(UInt8(ascii: "{"))
            for (position, member) in members.enumerated() {
                if position > 0 { bytes.append(UInt8(ascii: ",")) }
                Self.write(member.name, to: &bytes)
                bytes.append(UInt8(ascii: ":"))
                member.value.write(to: &bytes)
            }
            bytes.append(UInt8(ascii: "}"))
        case .encodedObject(let members):
            bytes.append(UInt8(ascii: "{"))
            bytes += members
            bytes.append(UInt8(ascii: "}"))
        }
    }

    private static func write(_ text: String, to bytes: inout [UInt8]) {
        bytes.append(UInt8(ascii: "\""))
        text.withBytes { Self.escape($0, to: &bytes) }
        bytes.append(UInt8(ascii: "\""))
    }

    /// Returns whether a text needs no escaping.
    static func isPlain(_ text: UnsafeBufferPointer<UInt8>) -> Bool {
        // Without an early exit, the compiler can check many bytes at once.
        var special: UInt8 = 0
        for byte in text {
            special |= byte < 0x20 ? 1 : 0
            special |= byte == UInt8(ascii: "\"") ? 1 : 0
            special |= byte == UInt8(ascii: "\\") ? 1 : 0
        }
        return special == 0
    }

    /// Writes a string's content, escaping only what must be escaped (RFC 8259 §7).
    static func escape(_ text: UnsafeBufferPointer<UInt8>, to bytes: inout [UInt8]) {
        guard !Self.isPlain(text) else { return bytes.append(bytes: text) }
        for byte in text {
            switch byte {
            case UInt8(ascii: "\""), UInt8(ascii: "\\"): bytes += [UInt8(ascii: "\\"), byte]
            case 0x08: bytes += "\\b".utf8
            case 0x09: bytes += "\\t".utf8
            case 0x0a: bytes += "\\n".utf8
            case 0x0c: bytes += "\\f".utf8
            case 0x0d: bytes += "\\r".utf8
            case 0..<0x20: bytes += "\\u00\(Hex.encode([byte]))".utf8
            default: bytes.append(byte)
            }
        }
    }
}
