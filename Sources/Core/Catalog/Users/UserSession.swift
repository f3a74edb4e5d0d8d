package import Primitives
internal import Wire

/// A signed-in device or program of a user. The cluster stores the hash of its token, never the token.
package struct UserSession: Equatable, Sendable {
    package let token: SessionToken
    package let user: UserName
    /// See `User.sessionEpoch`.
    package let epoch: UInt32
    /// What the user knows it by, such as "laptop".
    package let label: String
    package let created: Timestamp
    package let ends: Timestamp
    /// `nil` if the session may do everything that its user may do. A session with a scope, even
    /// `AccessScope.allFiles`, can't manage the account or the cluster.
    package var scope: AccessScope?
    /// When the user last gave their password, and their two-factor code, for this session.
    package internal(set) var authenticated: Timestamp
    /// Accurate to `CatalogLimits.sessionUseInterval`; nil: not since the session was made.
    package internal(set) var lastUsed: Timestamp?

    package init(
        token: SessionToken, user: UserName, epoch: UInt32, label: String, created: Timestamp,
        ends: Timestamp
    ) {
        self.token = token
        self.user = user
        self.epoch = epoch
        self.label = label
        self.created = created
        self.ends = ends
        self.authenticated = created
    }

    /// How long after giving the password a user may take sensitive actions.
    package static let maxAuthenticationAge: Duration = .seconds(600)

    package var mayManageAccount: Bool { self.scope == nil }

    /// The scope that drives enforce, or `nil` if the session may use all of its user's files.
    package var fileScope: AccessScope? { self.scope == .allFiles ? nil : self.scope }

    /// Returns whether the session may take sensitive actions without the password.
    package func isRecentlyAuthenticated(at now: Timestamp) -> Bool {
        self.mayManageAccount && now - self.authenticated < Self.maxAuthenticationAge
    }
}

extension AccessScope {
    /// The scope of sync clients and app passwords: they use and share files, and nothing else.
    package static let allFiles = AccessScope(.manager)
}

/// The SHA-256 of a session's token. It names the session within the slot of its user.
package struct SessionToken: Hashable, Sendable, CustomStringConvertible {
    package static let bytes = 32
    package let sha256: [UInt8]

    /// Nil unless there are 32 bytes.
    package init?(sha256: [UInt8]) {
        guard sha256.count == Self.bytes else { return nil }
        self.sha256 = sha256
    }

    /// Not enough to sign in with.
    package var description: String { Hex.encode(self.sha256.prefix(8)) }
}

extension UserSession: WireMessage {
    /// Version 2 adds the scope and the last use, and version 3 the time of authentication.
    private static let formatVersion: UInt8 = 3

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.token)
        writer.write(self.user)
        writer.write(self.epoch)
        writer.writeString(self.label)
        writer.write(self.created)
        writer.write(self.ends)
        writer.writeOptionalMessage(self.scope)
        writer.writeOptional(self.lastUsed) { $0.write($1) }
        writer.write(self.authenticated)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.formatVersion)
        self.init(
            token: try SessionToken(from: &reader), user: try UserName(from: &reader),
            epoch: try reader.read(),
            label: try reader.readString(field: "label", limit: CatalogLimits.userLabelBytes),
            created: try reader.readTimestamp(), ends: try reader.readTimestamp())
        guard version >= 2 else { return }
        self.scope = try reader.readOptionalMessage()
        self.lastUsed = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readTimestamp()
        }
        if version >= 3 { self.authenticated = try reader.readTimestamp() }
    }
}

extension SessionToken: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.writeRaw(self.sha256) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let token = Self(sha256: Array(try reader.readRaw(Self.bytes))) else {
            throw .invalid(field: "session", offset: at)
        }
        self = token
    }
}
