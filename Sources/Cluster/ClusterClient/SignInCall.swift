import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Asks the leader of a user's group to sign them in. The leader checks the password itself, so that no
/// edge can make a session without one.
package struct SignInRequest: WireMessage, Equatable {
    package let group: GroupID
    package let user: UserName
    /// What scrypt made of the password. Only its hash is stored.
    package let passwordKey: [UInt8]
    package let token: SessionToken
    package let label: String
    package let lifetimeSeconds: UInt32
    /// The client's, by which guessing is slowed.
    package let address: String
    /// Nil: the session may do everything that the user may do.
    package var scope: AccessScope?
    /// Of the user's second factor.
    package var code: String?
    /// See `SessionTerms.isReauthentication`.
    package var isReauthentication = false

    package static let codeLimitBytes = 64

    package init(
        group: GroupID, user: UserName, passwordKey: [UInt8], token: SessionToken,
        label: String, lifetimeSeconds: UInt32, address: String
    ) {
        self.group = group
        self.user = user
        self.passwordKey = passwordKey
        self.token = token
        self.label = label
        self.lifetimeSeconds = lifetimeSeconds
        self.address = address
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        self.user.encode(into: &writer)
        writer.writeBytes(self.passwordKey)
        self.token.encode(into: &writer)
        writer.writeString(self.label)
        writer.write(self.lifetimeSeconds)
        writer.writeString(self.address)
        writer.write(self.isReauthentication)
        writer.writeOptional(self.scope) { $1.encode(into: &$0) }
        writer.writeOptional(self.code) { $0.writeString($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.expectFirstVersion()
        self.group = GroupID(try reader.read())
        self.user = try UserName(from: &reader)
        self.passwordKey = Array(try reader.readBytes(field: "password", limit: 32))
        self.token = try SessionToken(from: &reader)
        self.label = try reader.readString(field: "label", limit: CatalogLimits.userLabelBytes)
        self.lifetimeSeconds = try reader.read()
        self.address = try reader.readString(
            field: "address", limit: CatalogLimits.addressBytes)
        self.isReauthentication = try reader.readBool()
        self.scope = try reader.readOptional { (reader) throws(FormatError) in
            try AccessScope(from: &reader)
        }
        self.code = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readString(field: "code", limit: Self.codeLimitBytes)
        }
    }
}

package enum SignInAnswer: WireMessage, Equatable {
    case signedIn
    /// The password is wrong, or the user is disabled or unknown. Nobody learns which.
    case wrongPassword
    /// Too many wrong passwords came lately. The next one is looked at after this time.
    case tooManyAttempts(waitSeconds: UInt32)
    case slotNotOwned
    case refused(GroupRefusal)
    /// The password is right. The user has a second factor, and the code is missing, wrong or used.
    case codeNeeded

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .signedIn: writer.write(UInt8(1))
        case .wrongPassword: writer.write(UInt8(2))
        case .tooManyAttempts(let seconds):
            writer.write(UInt8(3))
            writer.write(seconds)
        case .slotNotOwned: writer.write(UInt8(4))
        case .refused(let refusal):
            writer.write(UInt8(5))
            refusal.encode(into: &writer)
        case .codeNeeded: writer.write(UInt8(6))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1: self = .signedIn
        case 2: self = .wrongPassword
        case 3: self = .tooManyAttempts(waitSeconds: try reader.read())
        case 4: self = .slotNotOwned
        case 5: self = .refused(try GroupRefusal(from: &reader))
        case 6: self = .codeNeeded
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

extension ClusterClient {
    /// What became of signing in, as the user's own group decided it.
    package enum SignIn: Equatable, Sendable {
        case signedIn
        case wrongPassword
        case tooManyAttempts(waitSeconds: UInt32)
        case codeNeeded
    }

    /// - Parameter request: makes the request for the group that the user is in.
    package func signIn(
        _ user: UserName, deadline: Instant, _ request: (GroupID) -> SignInRequest
    ) async throws(ClusterError) -> SignIn {
        try await self.askOwner(
            of: user.slot, MetaCallKind.signIn, deadline: deadline, { request($0) }
        ) { (answer: SignInAnswer) -> OwnerReply<SignIn> in
            switch answer {
            case .signedIn: .leader(.answer(.signedIn))
            case .wrongPassword: .leader(.answer(.wrongPassword))
            case .tooManyAttempts(let seconds):
                .leader(.answer(.tooManyAttempts(waitSeconds: seconds)))
            case .codeNeeded: .leader(.answer(.codeNeeded))
            case .slotNotOwned: .slotNotOwned
            case .refused(let refusal): .leader(.refused(refusal))
            }
        }
    }
}
