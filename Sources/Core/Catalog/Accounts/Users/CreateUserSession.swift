import OrderedStorage
import Primitives
import Wire

/// Signs a user in. Only the leader proposes this, after verifying the password itself.
@Wire public struct CreateUserSession: Command {
    public static let rules = CommandRules(
        tag: 51, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    public let user: UserName
    public let token: TokenHash
    @Limit(CatalogLimits.userLabelBytes) public let label: String
    public let lifetimeSeconds: UInt32
    /// The `PasswordRecord.sha256` that the leader verified. The password may have changed since.
    @Limit(32) public let password: [UInt8]
    public var options = SessionOptions()

    public enum Outcome: UInt8, CommandOutcome {
        case signedIn = 53
        /// The user is disabled, the password has changed, the two-factor code is missing or
        /// already used, or the session to reauthenticate was revoked.
        case signInRefused = 54
    }

    public var slot: Slot? { self.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.user), !user.isDisabled,
            user.password?.sha256 == self.password
        else { return .signInRefused }
        let sessions = try entry.view.users.sessions(of: self.user)
        let existing = sessions.first { $0.token == self.token }
        let isReauthentication = self.options.purpose == .reauthentication
        // This is a retry. It must not reach the two-factor check, since its code is now used.
        if existing != nil, !isReauthentication { return .signedIn }
        // Reauthentication must not revive a revoked session. And a browser chooses the ID of an
        // app's sign-in, so it could name another user's session.
        let key = Tables.userSessions[self.user.slot, self.token.sha256]
        if existing == nil {
            guard !isReauthentication, try !entry.view.contains(key) else { return .signInRefused }
        }
        if let factor = try entry.view.users.twoFactor(of: self.user) {
            guard let used = factor.after(self.options.proof, at: entry.now) else {
                return .signInRefused
            }
            try entry.set(used, of: self.user)
        }
        if existing == nil { try Self.evictIfFull(sessions, in: entry) }
        var session = UserSession(
            self.token, of: user, label: self.label, self.options, at: entry.now,
            lifetimeSeconds: self.lifetimeSeconds)
        if let existing { session = existing }
        session.authenticated = entry.now
        try entry.set(key, to: session)
        if !isReauthentication {
            if user.lastSignIn != nil, let origin = self.options.origin {
                try entry.outbox.report(
                    .signedIn, "“\(origin.device)” at \(origin.address)", to: user)
            }
            // Not `entry.set(user)`: no permission changes, so the user's clients needn't wake.
            user.lastSignIn = entry.now
            if let network = self.options.network {
                let others = user.networks.filter { $0 != network }
                user.networks = Array(others.suffix(User.maxNetworks - 1)) + [network]
            }
            try entry.set(Tables.users[self.user], to: user)
        }
        try entry.audit(.signedIn, of: self.user, from: self.options.origin)
        return .signedIn
    }

    /// Deletes the one of a user's sessions that expires first, if they may have no more.
    static func evictIfFull(_ sessions: [UserSession], in entry: OpenEntry) throws(StoreError) {
        guard sessions.count >= CatalogLimits.sessionsPerUser,
            let first = sessions.min(by: { $0.expires < $1.expires })
        else { return }
        try Self.delete(first, in: entry)
    }

    static func delete(_ session: UserSession, in entry: OpenEntry) throws(StoreError) {
        try entry.set(Tables.userSessions[session.user.slot, session.token.sha256], to: nil)
        entry.invalidateAccess(to: session.user.drive)
    }
}

/// The options of a sign-in.
@Wire public struct SessionOptions: WireMessage, Equatable {
    public var scope: AccessScope?
    /// The verified code, which is required if the user has two-factor authentication.
    public var proof: TwoFactorProof?
    public var origin: RequestOrigin?
    public var purpose: SignInPurpose = .session
    /// A hash of the client's network.
    public var network: UInt64?
}

/// What a correct password achieves. Raw values are stored and never change.
public enum SignInPurpose: UInt8, WireMessage {
    case session = 0
    /// Only updates the authentication time of an existing session.
    case reauthentication = 1
    /// Creates a session for an app to claim. See `UserSession.isPending`.
    case pendingSession = 2
}
