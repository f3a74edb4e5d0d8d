import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Asks for a new credential. It grants nothing until an authorized command stores it in the
/// catalog.
package struct GenerateCredentialRequest: WireMessage, Equatable {
    package let credential: NewCredential
    package init(_ credential: NewCredential) { self.credential = credential }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        switch self.credential {
        case .accessKey(let id):
            writer.write(UInt8(1))
            id.encode(into: &writer)
        case .linkKey(let id):
            writer.write(UInt8(2))
            writer.writeString(id)
        case .existing(let place, let secret):
            writer.write(UInt8(3))
            place.encode(into: &writer)
            writer.writeBytes(secret)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self.credential = .accessKey(try AccessKeyID(from: &reader))
        case 2:
            self.credential = .linkKey(
                id: try reader.readString(
                    field: "link key", limit: CatalogLimits.linkKeyIDBytes.upperBound))
        case 3:
            let place = try SecretLocation(from: &reader)
            self.credential = .existing(
                place, secret: Array(try reader.readBytes(field: "secret", limit: 64)))
        default: throw .invalid(field: "credential", offset: at)
        }
    }
}

/// The kind and name of a credential to generate.
package enum NewCredential: Equatable, Sendable {
    case accessKey(AccessKeyID)
    /// An Ed25519 key pair.
    case linkKey(id: String)
    /// An existing secret to wrap, from an authenticator app or a backup.
    case existing(SecretLocation, secret: [UInt8])
}

/// A new credential: its wrapped secret, and the part that the caller may see.
package struct GeneratedCredential: Equatable, Sendable {
    /// The secret, wrapped by the current master key.
    package let wrapped: [UInt8]
    /// What the caller may see: an access key's secret in ASCII, or a link key's public half.
    package let revealed: [UInt8]

    package init(wrapped: [UInt8], revealed: [UInt8]) {
        self.wrapped = wrapped
        self.revealed = revealed
    }
}

/// The response to a request for a new credential.
package enum GenerateCredentialResponse: WireMessage, Equatable {
    case generated(GeneratedCredential)
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .generated(let credential):
            writer.write(UInt8(1))
            writer.writeBytes(credential.wrapped)
            writer.writeBytes(credential.revealed)
        case .refused(let refusal):
            writer.write(UInt8(2))
            refusal.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1:
            let wrapped = try reader.readBytes(
                field: "wrapped secret", limit: CatalogLimits.wrappedBytes)
            self = .generated(
                GeneratedCredential(
                    wrapped: Array(wrapped),
                    revealed: Array(try reader.readBytes(field: "credential", limit: 256))))
        case 2: self = .refused(try GroupRefusal(from: &reader))
        default: throw .invalid(field: "answer", offset: at)
        }
    }
}
