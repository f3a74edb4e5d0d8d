import Catalog
import Primitives
import Signing
import Wire

/// Asks a meta node to verify a SigV2 signature. SigV2 has no derived keys, so the check runs where
/// the secret is available, and the edge learns only the result.
package struct SigV2CheckRequest: WireMessage, Equatable {
    /// The limit is set by POST policies, the longest signed texts.
    package static let textLimitBytes = 32 << 10

    package let group: GroupID
    package let accessKey: AccessKeyID
    package let text: [UInt8]
    /// The HMAC-SHA1 of the text.
    package let signature: [UInt8]

    package init(group: GroupID, accessKey: AccessKeyID, text: [UInt8], signature: [UInt8]) {
        self.group = group
        self.accessKey = accessKey
        self.text = text
        self.signature = signature
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        self.accessKey.encode(into: &writer)
        writer.writeBytes(self.text)
        writer.writeBytes(self.signature)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        self.accessKey = try AccessKeyID(from: &reader)
        self.text = Array(try reader.readBytes(field: "text", limit: Self.textLimitBytes))
        self.signature = Array(
            try reader.readBytes(field: "signature", limit: SigV2Claim.signatureBytes))
    }
}

/// The result of verifying a SigV2 signature.
package enum SigV2CheckResponse: WireMessage, Equatable {
    /// The signature matches this access key, which is returned without its secret.
    case valid(AccessKey)
    case invalid
    /// The access key is unknown or disabled.
    case absent
    /// The group does not own the access key's slot.
    case slotNotOwned
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .valid(let key):
            writer.write(UInt8(1))
            key.encode(into: &writer)
        case .invalid: writer.write(UInt8(2))
        case .absent: writer.write(UInt8(3))
        case .slotNotOwned: writer.write(UInt8(4))
        case .refused(let refusal):
            writer.write(UInt8(5))
            refusal.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1: self = .valid(try AccessKey(from: &reader))
        case 2: self = .invalid
        case 3: self = .absent
        case 4: self = .slotNotOwned
        case 5: self = .refused(try GroupRefusal(from: &reader))
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

/// The result of verifying a SigV2 signature.
package enum SigV2CheckResult: Equatable, Sendable {
    case valid(AccessKey)
    case invalid
    /// The access key is unknown or disabled.
    case unknownKey
}
