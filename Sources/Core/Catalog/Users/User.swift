package import Primitives
internal import Wire

/// An account.
package struct User: Equatable, Sendable {
    package let name: UserName
    package let created: Timestamp
    package var isAdministrator: Bool
    /// A disabled user can't sign in. Their sessions, access keys, links and signed URLs are
    /// suspended until they are enabled again.
    package var isDisabled = false
    /// Whether the user may create S3 buckets. Administrators always may.
    package var mayCreateBuckets = false
    /// How others see the user; empty: by the name.
    package var displayName = ""
    /// A label that administrators set. It signs nobody in.
    package var email = ""
    /// Nil until the user has chosen one.
    package var password: PasswordRecord?
    /// Nil: the user isn't invited to choose a password.
    package var invitation: Invitation?
    /// The user is gone, and disabled. Their name is never given out again.
    package var isRemoved = false
    /// At most `CatalogLimits.teamsPerUser`, in the order of their names.
    package var teams: [Membership] = []
    /// Sessions that were made in an earlier epoch have ended.
    package var sessionEpoch: UInt32 = 0
    /// Access keys and bucket links that were created in another epoch are revoked.
    package var keyEpoch: UInt32 = 0

    package init(name: UserName, created: Timestamp, isAdministrator: Bool) {
        self.name = name
        self.created = created
        self.isAdministrator = isAdministrator
    }

    /// Sets or removes the password, and revokes the credentials that the old one could create.
    mutating func replacePassword(with password: PasswordRecord?) {
        // A user's first password leaves the keys that an operator has prepared for them.
        if self.password != nil { self.keyEpoch += 1 }
        self.sessionEpoch += 1
        self.password = password
        self.invitation = nil
    }

    package var withoutSecrets: User {
        var user = self
        user.password = nil
        user.invitation = nil
        return user
    }
}

/// What proves a password, and doesn't reveal it: the SHA-256 of what scrypt (RFC 7914) makes of it.
package struct PasswordRecord: Equatable, Sendable {
    /// Of passwords that are set now: a guess takes 32 MiB and about a tenth of a second.
    package static let newCostBits: UInt8 = 15

    package let salt: [UInt8]
    /// The cost of scrypt: N is 2 to this power.
    package let costBits: UInt8
    package let sha256: [UInt8]

    package init(salt: [UInt8], costBits: UInt8, sha256: [UInt8]) {
        self.salt = salt
        self.costBits = costBits
        self.sha256 = sha256
    }
}

extension User: WireMessage {
    /// Version 2 adds the teams at the end. A user without teams is written in version 1.
    private static let versionWithTeams: UInt8 = 2
    /// Version 3 adds the key epoch and the permission for buckets, and is used only if one is set.
    private static let versionWithKeyEpoch: UInt8 = 3

    package func encode(into writer: inout ByteWriter) {
        let version =
            self.keyEpoch != 0 || self.mayCreateBuckets
            ? Self.versionWithKeyEpoch : self.teams.isEmpty ? 1 : Self.versionWithTeams
        writer.write(version)
        writer.write(self.name)
        writer.write(self.created)
        writer.write(self.isAdministrator)
        writer.write(self.isDisabled)
        writer.writeString(self.displayName)
        writer.writeString(self.email)
        writer.writeOptionalMessage(self.password)
        writer.writeOptionalMessage(self.invitation)
        writer.write(self.isRemoved)
        writer.write(self.sessionEpoch)
        if version >= Self.versionWithTeams { writer.writeMessages(self.teams) }
        guard version >= Self.versionWithKeyEpoch else { return }
        writer.write(self.keyEpoch)
        writer.write(self.mayCreateBuckets)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.versionWithKeyEpoch)
        self.init(
            name: try UserName(from: &reader), created: try reader.readTimestamp(),
            isAdministrator: try reader.readBool())
        self.isDisabled = try reader.readBool()
        self.displayName = try reader.readString(
            field: "display name", limit: CatalogLimits.userLabelBytes)
        self.email = try reader.readString(
            field: "e-mail address", limit: CatalogLimits.userLabelBytes)
        self.password = try reader.readOptionalMessage()
        self.invitation = try reader.readOptionalMessage()
        self.isRemoved = try reader.readBool()
        self.sessionEpoch = try reader.read()
        if version >= Self.versionWithTeams {
            self.teams = try reader.readMessages(
                field: "teams", limit: CatalogLimits.teamsPerUser)
        }
        guard version >= Self.versionWithKeyEpoch else { return }
        self.keyEpoch = try reader.read()
        self.mayCreateBuckets = try reader.readBool()
    }
}

extension PasswordRecord: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeBytes(self.salt)
        writer.write(self.costBits)
        writer.writeBytes(self.sha256)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let salt = Array(try reader.readBytes(field: "salt", limit: 32))
        let costBits = try reader.read(UInt8.self)
        let at = reader.offset
        let sha256 = Array(try reader.readBytes(field: "password", limit: 32))
        guard sha256.count == 32, (1...24).contains(costBits) else {
            throw .invalid(field: "password", offset: at)
        }
        self.init(salt: salt, costBits: costBits, sha256: sha256)
    }
}
