import Primitives
import Wire

/// A user account.
@Wire public struct User: WireMessage, Equatable {
    public let name: UserName
    public let created: Timestamp
    public var isAdministrator: Bool
    /// Whether the account is disabled. The user can't sign in, and their sessions, access keys,
    /// links and signed URLs are suspended until it is enabled again. See also `isActive`.
    public var isDisabled = false
    /// Whether the user may create S3 buckets. Administrators always may.
    public var mayCreateBuckets = false
    /// The name shown to other users. If empty, `name` is shown.
    @Limit(CatalogLimits.userLabelBytes) public var displayName = ""
    /// The user's email address, as it was entered.
    @Limit(CatalogLimits.userLabelBytes) public var email = ""
    /// Whether an administrator has set `email`, or a link that was sent to it was used.
    public var isEmailConfirmed = false
    /// When the user last signed in, or `nil` if they never have.
    public var lastSignIn: Timestamp?
    /// The password, or `nil` until the user has set one.
    public var password: PasswordRecord?
    /// The pending invitation, if any.
    public var invitation: Invitation?
    /// Whether the user is deleted, which implies `isDisabled`. The name is never reused.
    public var isRemoved = false
    /// The user's teams, sorted by name.
    @Limit(CatalogLimits.teamsPerUser) public var teams: [Membership] = []
    /// The current session epoch. Sessions from earlier epochs are revoked.
    public var sessionEpoch: UInt32 = 0
    /// The current key epoch. Access keys and signed URLs from other epochs are revoked.
    public var keyEpoch: UInt32 = 0
    /// The mail that the user has turned off.
    @Limit(MailTopic.allCases.count) public var mutedMail: [MailTopic] = []
    /// The user's account at the provider of single sign-on, if they have linked one.
    public var identity: LinkedIdentity?
    /// The latest values of `SessionOptions.network`, where others' wrong passwords cause no delay.
    @Limit(Self.maxNetworks) public var networks: [UInt64] = []
    /// When the user last changed `email` themselves, or confirmed such a change.
    public var emailChanged: Timestamp?

    static let maxNetworks = 16

    /// Returns whether the user has changed their address in the last week, as whoever has taken
    /// the account over would have done.
    public func hasRecentAddress(at now: Timestamp) -> Bool {
        !self.email.isEmpty && self.emailChanged.map { now - $0 < .days(7) } == true
    }

    /// Returns where an invitation is mailed to.
    public func invitationAddress(at now: Timestamp) -> EmailAddress? {
        self.hasRecentAddress(at: now) ? nil : self.confirmedEmail
    }

    /// The address that signs the user in, provided that they also hold its claim (`ClaimEmail`).
    public var confirmedEmail: EmailAddress? {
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

    public var withoutSecrets: User {
        var user = self
        user.password = nil
        user.invitation = nil
        user.networks = []
        return user
    }
}

/// A password verifier: the SHA-256 of the password's scrypt hash (RFC 7914).
@Wire public struct PasswordRecord: WireMessage, Equatable {
    @Limit(32) public let salt: [UInt8]
    /// The base-2 logarithm of scrypt's cost parameter N.
    @Limit(1...24) public let costBits: UInt8
    @Limit(32...32) public let sha256: [UInt8]
}

extension AccessKey {
    /// Returns whether a password change has revoked the key.
    ///
    /// - Parameter user: The key's owner, or `nil` if the owner isn't a user.
    public func isRevoked(by user: User?) -> Bool {
        self.epoch != user?.keyEpoch ?? 0
    }
}
