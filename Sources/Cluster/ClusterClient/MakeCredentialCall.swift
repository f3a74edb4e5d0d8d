import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Asks for a credential that nobody has yet. It opens nothing before the operator, who alone may,
/// has it entered into the catalog.
package struct MakeCredentialRequest: WireMessage, Equatable {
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
        case .twoFactor(let user, let secret):
            writer.write(UInt8(3))
            user.encode(into: &writer)
            writer.writeBytes(secret)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.expectFirstVersion()
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self.credential = .accessKey(try AccessKeyID(from: &reader))
        case 2:
            self.credential = .linkKey(
                id: try reader.readString(
                    field: "link key", limit: CatalogLimits.linkKeyIDBytes.upperBound))
        case 3:
            let user = try UserName(from: &reader)
            self.credential = .twoFactor(
                user, secret: Array(try reader.readBytes(field: "secret", limit: 64)))
        default: throw .invalid(field: "credential", offset: at)
        }
    }
}

/// What is to be made, by the name that it will have.
package enum NewCredential: Equatable, Sendable {
    case accessKey(AccessKeyID)
    /// A pair for Ed25519.
    case linkKey(id: String)
    /// The secret is known already: the user's app has shown that it has it.
    case twoFactor(UserName, secret: [UInt8])
}

package struct MadeCredential: Equatable, Sendable {
    /// Under the master key in force.
    package let wrapped: [UInt8]
    /// What whoever asked is to know: an access key's secret, in ASCII; of a link key its public half.
    package let told: [UInt8]

    package init(wrapped: [UInt8], told: [UInt8]) {
        self.wrapped = wrapped
        self.told = told
    }
}

package enum MakeCredentialAnswer: WireMessage, Equatable {
    case made(MadeCredential)
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .made(let made):
            writer.write(UInt8(1))
            writer.writeBytes(made.wrapped)
            writer.writeBytes(made.told)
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
            self = .made(
                MadeCredential(
                    wrapped: Array(wrapped),
                    told: Array(try reader.readBytes(field: "credential", limit: 256))))
        case 2: self = .refused(try GroupRefusal(from: &reader))
        default: throw .invalid(field: "answer", offset: at)
        }
    }
}

extension ClusterClient {
    package func make(
        _ credential: NewCredential, deadline: Instant
    ) async throws(ClusterError) -> MadeCredential {
        let head = MakeCredentialRequest(credential).encoded
        return try await self.askLeader(
            of: .system, PeerRequest(kind: MetaCallKind.makeCredential, head: head),
            deadline: deadline
        ) { (answer: MakeCredentialAnswer) in
            switch answer {
            case .made(let made): .answer(made)
            case .refused(let refusal): .refused(refusal)
            }
        }
    }
}
