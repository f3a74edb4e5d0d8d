import OrderedStorage
import Primitives
import Wire

/// A single-use token that lets a user set a password. An administrator sends it as a link.
@Wire public struct Invitation: WireMessage, Equatable {
    /// The hash of the invitation's secret.
    public let token: TokenHash
    public let expires: Timestamp
}

extension User {
    /// Returns whether a token is that of the user's pending invitation, or of its mailed link.
    func isInvited(by token: TokenHash, at now: Timestamp, in view: CatalogView) throws(StoreError)
        -> Bool
    {
        guard let invitation = self.invitation, invitation.expires > now else { return false }
        let mailed = try view.get(Tables.mailTokens[self.name.slot, token.sha256])
        return invitation.token == token
            || mailed?.purpose == .invitation && mailed?.isValid(for: self, at: now) == true
    }
}

/// Returns a user's name if a token invites them.
@Wire public struct InvitationQuery: Query {
    public static let rules = QueryRules(tag: 157, mayAnswerFromMemory: true)

    @Label("_") public let token: TokenHash
    @Label("of") public let name: UserName

    public var slot: Slot? { self.name.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<UserName> {
        guard let user = try view.users.user(self.name), let now = try view.applied()?.time,
            try user.isInvited(by: self.token, at: now, in: view)
        else { return .absent }
        return .found(self.name)
    }
}

/// Invites a user to set a password, and revokes their old password, sessions and access keys.
/// If they have a confirmed address, a second link for the same invitation is mailed to it.
@Wire public struct InviteUser: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 53, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let name: UserName
    public let token: TokenHash
    public let lifetimeSeconds: UInt32

    public enum Outcome: UInt8, CommandOutcome {
        case userInvited = 62
        case noSuchUser = 51
        case hasIdentity = 135
    }

    public var slot: Slot? { self.name.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.name) else { return .noSuchUser }
        guard user.mayHavePassword else { return .hasIdentity }
        // A retry must not revoke anything or queue the mail again.
        guard user.invitation?.token != self.token else { return .userInvited }
        user.replacePassword(with: nil)
        user.invitation = Invitation(
            token: self.token, expires: entry.now + .seconds(Int64(self.lifetimeSeconds)))
        try entry.set(user)
        if user.invitationAddress(at: entry.now) != nil {
            try entry.outbox.queue(.token(.invitation), for: user)
        }
        // Also reset two-factor authentication, for users who have lost their authenticator.
        try entry.set(nil, of: self.name)
        return .userInvited
    }
}

/// Sets a password with the token of an invitation or a reset link. Only the leader proposes this,
/// after verifying the secret.
@Wire public struct AcceptInvitation: PasswordCommand, DelegatedCommand {
    public static let rules = CommandRules(
        tag: 54, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    @Label("_") public let token: TokenHash
    @Label("of") public let name: UserName
    public let password: PasswordRecord
    /// The client, for the audit log.
    public var origin: RequestOrigin? = nil

    public enum Outcome: UInt8, CommandOutcome {
        case passwordSet = 50
        /// The invitation has expired, was already used, or was replaced.
        case invitationExpired = 63
    }

    public var slot: Slot? { self.name.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof == .secret(self.token) }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.name), !user.isDisabled,
            user.mayHavePassword
        else { return .invitationExpired }
        // A retry finds its token used, but its password set, and must still succeed.
        if user.password == self.password { return .passwordSet }
        let mailed = try entry.view.get(Tables.mailTokens[self.name.slot, self.token.sha256])
        if let mailed, mailed.purpose == .reset, mailed.isValid(for: user, at: entry.now) {
            return try self.reset(&user, in: entry)
        }
        guard try user.isInvited(by: self.token, at: entry.now, in: entry.view) else {
            return .invitationExpired
        }
        user.invitation = nil
        user.password = self.password
        try entry.set(user)
        return .passwordSet
    }

    /// Leaves two-factor authentication on, which a stolen mailbox must not defeat.
    private func reset(_ user: inout User, in entry: OpenEntry) throws(StoreError) -> Outcome {
        let (name, drive) = (self.name, self.name.drive)
        user.replacePassword(with: self.password)
        try entry.set(user)
        try entry.audit(
            .passwordRecovered, of: name, from: self.origin ?? RequestOrigin(address: "", label: "")
        )
        try entry.notifications.queue(
            .passwordRecovered, for: name, about: DriveItem(.root, in: drive), named: name.text,
            by: name.text, from: drive)
        return .passwordSet
    }
}
