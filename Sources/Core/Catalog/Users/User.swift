import Primitives
import Wire

/// A user account.
@Wire package struct User: WireMessage, Equatable {
    package let name: UserName
    package let created: Timestamp
    package var isAdministrator: Bool
    /// Whether the account is disabled. The user can't sign in, and their sessions, access keys,
    /// links and signed URLs are suspended until it is enabled again.
    package var isDisabled = false
    /// Whether the user may create S3 buckets. Administrators always may.
    package var mayCreateBuckets = false
    /// The name shown to other users. If empty, `name` is shown.
    @Limit(CatalogLimits.userLabelBytes) package var displayName = ""
    /// The user's email address, as it was entered.
    @Limit(CatalogLimits.userLabelBytes) package var email = ""
    /// Whether an administrator has set or confirmed `email`.
    package var isEmailConfirmed = false
    /// When a password last opened a session, or `nil` if none has.
    package var lastSignIn: Timestamp?
    /// The password, or `nil` until the user has set one.
    package var password: PasswordRecord?
    /// The pending invitation, if any.
    package var invitation: Invitation?
    /// Whether the user is deleted, which implies `isDisabled`. The name is never reused.
    package var isRemoved = false
    /// The user's teams, sorted by name.
    @Limit(CatalogLimits.teamsPerUser) package var teams: [Membership] = []
    /// The current session epoch. Sessions from earlier epochs are revoked.
    package var sessionEpoch: UInt32 = 0
    /// The current key epoch. Access keys and signed URLs from other epochs are revoked.
    package var keyEpoch: UInt32 = 0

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
@Wire package struct PasswordRecord: WireMessage, Equatable {
    /// The cost for new passwords. One guess takes 32 MiB and about 0.1 seconds.
    package static let newCostBits: UInt8 = 15

    @Limit(32) package let salt: [UInt8]
    /// The base-2 logarithm of scrypt's cost parameter N.
    @Limit(1...24) package let costBits: UInt8
    @Limit(32...32) package let sha256: [UInt8]
}
