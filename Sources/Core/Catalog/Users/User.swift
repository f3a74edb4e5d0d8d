import Primitives
import Wire

/// A user account.
package struct User: Equatable, Sendable {
    package let name: UserName
    package let created: Timestamp
    package var isAdministrator: Bool
    /// Whether the account is disabled. The user can't sign in, and their sessions, access keys,
    /// links and signed URLs are suspended until it is enabled again.
    package var isDisabled = false
    /// Whether the user may create S3 buckets. Administrators always may.
    package var mayCreateBuckets = false
    /// The name shown to other users. If empty, `name` is shown.
    package var displayName = ""
    /// The user's email address, as it was entered.
    package var email = ""
    /// Whether an administrator has set or confirmed `email`.
    package var isEmailConfirmed = false
    /// When a password last opened a session, or `nil` if that isn't known.
    package var lastSignIn: Timestamp?
    /// The password, or `nil` until the user has set one.
    package var password: PasswordRecord?
    /// The pending invitation, if any.
    package var invitation: Invitation?
    /// Whether the user is deleted, which implies `isDisabled`. The name is never reused.
    package var isRemoved = false
    /// The user's teams, sorted by name; at most `CatalogLimits.teamsPerUser`.
    package var teams: [Membership] = []
    /// The current session epoch. Sessions from earlier epochs are revoked.
    package var sessionEpoch: UInt32 = 0
    /// The current key epoch. Access keys and signed URLs from other epochs are revoked.
    package var keyEpoch: UInt32 = 0

    package init(name: UserName, created: Timestamp, isAdministrator: Bool) {
        self.name = name
        self.created = created
        self.isAdministrator = isAdministrator
    }

    /// The address that signs the user in, provided that they also hold its claim (`ClaimEmail`).
    package var confirmedEmail: EmailAddress? {
        self.isEmailConfirmed && !self.isRemoved ? EmailAddress(self.email) : nil
    }

    /// Sets or removes the password, and revokes all credentials that the old one could have
    /// created.
    mutating func replacePassword(with password: PasswordRecord?) {
        // The first password doesn't revoke keys that an operator has prepared for the user.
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

/// A password verifier: the SHA-256 of the password's scrypt hash (RFC 7914).
package struct PasswordRecord: Equatable, Sendable {
    /// The cost for new passwords. One guess takes 32 MiB and about 0.1 seconds.
    package static let newCostBits: UInt8 = 15

    package let salt: [UInt8]
    /// The base-2 logarithm of scrypt's cost parameter N.
    package let costBits: UInt8
    package let sha256: [UInt8]

    package init(salt: [UInt8], costBits: UInt8, sha256: [UInt8]) {
        self.salt = salt
        self.costBits = costBits
        self.sha256 = sha256
    }
}

extension User: WireMessage {
    /// Version 2 appends the teams. A user without teams is written as version 1.
    private static let versionWithTeams: UInt8 = 2
    /// Version 3 appends `keyEpoch` and `mayCreateBuckets`, and is only written if either is set.
    private static let versionWithKeyEpoch: UInt8 = 3
    /// Version 4 appends `isEmailConfirmed` and `lastSignIn`, and is only written if either is set.
    private static let versionWithSignIn: UInt8 = 4

    private var version: UInt8 {
        if self.isEmailConfirmed || self.lastSignIn != nil { return Self.versionWithSignIn }
        if self.keyEpoch != 0 || self.mayCreateBuckets { return Self.versionWithKeyEpoch }
        return self.teams.isEmpty ? 1 : Self.versionWithTeams
    }

    package func encode(into writer: inout ByteWriter) {
        let version = self.version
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
        guard version >= Self.versionWithSignIn else { return }
        writer.write(self.isEmailConfirmed)
        writer.writeOptional(self.lastSignIn) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.versionWithSignIn)
        self.init(
            name: try UserName(from: &reader), created: try reader.readTimestamp(),
            isAdministrator: try reader.readBool())
        self.isDisabled = try reader.readBool()
        self.displayName = try reader.readString(
            field: "display name", limit: CatalogLimits.userLabelBytes)
        self.email = try reader.readString(
            field: "email address", limit: CatalogLimits.userLabelBytes)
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
        guard version >= Self.versionWithSignIn else { return }
        self.isEmailConfirmed = try reader.readBool()
        self.lastSignIn = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readTimestamp()
        }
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
