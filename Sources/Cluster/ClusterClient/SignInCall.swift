import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Asks the leader of a user's group to sign the user in. The leader checks the password itself, so
/// an edge cannot create a session without one.
package struct SignInRequest: WireMessage, Equatable {
    package let group: GroupID
    package let user: UserName
    /// The key that scrypt derived from the password. Only its hash is stored.
    package let passwordKey: [UInt8]
    package let token: TokenHash
    package let label: String
    package let lifetimeSeconds: UInt32
    /// The client's address, used to throttle password guessing.
    package let address: String
    /// The session's restrictions, or `nil` if it has all of the user's permissions.
    package var scope: AccessScope?
    /// A two-factor or recovery code.
    package var code: String?
    /// See `CommandDeadline`.
    package internal(set) var deadline: Timestamp?
    package var purpose = SignInPurpose.session
    /// Whether to refuse a user who hasn't set up two-factor authentication.
    package var requiresTwoFactor = false

    package static let codeLimitBytes = 64

    package init(
        group: GroupID, user: UserName, passwordKey: [UInt8], token: TokenHash,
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
        self.purpose.encode(into: &writer)
        writer.write(self.requiresTwoFactor)
        writer.writeOptional(self.scope) { $1.encode(into: &$0) }
        writer.writeOptional(self.code) { $0.writeString($1) }
        writer.write(deadline: self.deadline)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        self.user = try UserName(from: &reader)
        self.passwordKey = Array(try reader.readBytes(field: "password", limit: 32))
        self.token = try TokenHash(from: &reader)
        self.label = try reader.readString(field: "label", limit: CatalogLimits.userLabelBytes)
        self.lifetimeSeconds = try reader.read()
        self.address = try reader.readString(
            field: "address", limit: CatalogLimits.addressBytes)
        self.purpose = try SignInPurpose(from: &reader)
        self.requiresTwoFactor = try reader.readBool()
        self.scope = try reader.readOptional { (reader) throws(FormatError) in
            try AccessScope(from: &reader)
        }
        self.code = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readString(field: "code", limit: Self.codeLimitBytes)
        }
        self.deadline = try reader.readDeadline()
    }
}

/// The result of a sign-in attempt.
package enum SignInResponse: WireMessage, Equatable {
    case signedIn
    /// The password is wrong, or the user is disabled or unknown. The cases are indistinguishable.
    case wrongPassword
    /// There were too many failed attempts. Retry after `waitSeconds`.
    case tooManyAttempts(waitSeconds: UInt32)
    case slotNotOwned
    case refused(GroupRefusal)
    /// The password is correct, but the two-factor code is missing, wrong or already used.
    case codeNeeded
    /// The password is correct, but the user must set up two-factor authentication first.
    case twoFactorRequired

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
        case .twoFactorRequired: writer.write(UInt8(7))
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
        case 7: self = .twoFactorRequired
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}
