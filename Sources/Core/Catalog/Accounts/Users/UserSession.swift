import Primitives
import Wire

/// A user's signed-in device or application. The cluster stores only the hash of its token.
@Wire public struct UserSession: WireMessage, Equatable {
    public let token: TokenHash
    public let user: UserName
    /// See `User.sessionEpoch`.
    public let epoch: UInt32
    /// A name that the user recognizes, such as "laptop".
    @Limit(CatalogLimits.userLabelBytes) public let label: String
    public let created: Timestamp
    public internal(set) var expires: Timestamp
    /// The scope, or `nil` if the session has all of its user's permissions. A session with any
    /// scope, even `AccessScope.allFiles`, can't manage the account or the cluster.
    public var scope: AccessScope?
    /// When the user last entered their password and two-factor code for the session.
    public internal(set) var authenticated: Timestamp
    /// The last use, accurate to `CatalogLimits.sessionUseInterval`, or `nil` if none is recorded.
    public internal(set) var lastUsed: Timestamp?
    /// Whether the session waits for `ClaimUserSession`. It authenticates nothing until then, and
    /// `token` is the ID of the sign-in that its user approved.
    public internal(set) var isPending = false
    /// The hash of the identity provider's session ID, by which it can sign this one out.
    public internal(set) var providerSession: TokenHash?

    public init(
        token: TokenHash, user: UserName, epoch: UInt32, label: String, created: Timestamp,
        expires: Timestamp
    ) {
        self.token = token
        self.user = user
        self.epoch = epoch
        self.label = label
        self.created = created
        self.expires = expires
        self.authenticated = created
    }

    init(
        _ token: TokenHash, of user: User, label: String, _ options: SessionOptions,
        at now: Timestamp, lifetimeSeconds: UInt32
    ) {
        self.init(
            token: token, user: user.name, epoch: user.sessionEpoch, label: label, created: now,
            expires: now + .seconds(Int64(lifetimeSeconds)))
        self.scope = options.scope
        self.isPending = options.purpose == .pendingSession
    }

    /// How long after entering the password a user may take sensitive actions.
    public static let maxAuthenticationAge: Duration = .seconds(600)

    public var mayManageAccount: Bool { self.scope == nil }

    /// The scope that drives enforce, or `nil` if the session may use all of its user's files.
    public var fileScope: AccessScope? { self.scope == .allFiles ? nil : self.scope }

    /// Returns whether the session may take sensitive actions without the password.
    public func isRecentlyAuthenticated(at now: Timestamp) -> Bool {
        self.mayManageAccount && Self.isRecent(now - self.authenticated)
    }

    /// A sign-in that is further in the future than clocks may differ isn't recent.
    static func isRecent(_ age: Duration) -> Bool {
        GroupClock.tolerance * -1 <= age && age < Self.maxAuthenticationAge
    }

    /// Restarts the session's lifetime.
    mutating func use(at now: Timestamp) {
        self.expires = now + (self.expires - (self.lastUsed ?? self.created))
        self.lastUsed = now
    }
}

extension AccessScope {
    /// The scope of sync clients and app passwords, which may only access and share files.
    public static let allFiles = AccessScope(.manager)
}
