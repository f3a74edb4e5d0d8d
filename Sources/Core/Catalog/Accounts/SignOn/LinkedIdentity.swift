import Primitives
import Wire

/// A user's account at the identity provider, and what follows from their sign-ins there.
///
/// Holdfast learns that the provider still accepts a user only when they sign in there. So a user
/// who hasn't for too long is warned, and *suspended* after a grace period: their credentials stop
/// working. With a maximum age of 30 days, the warning comes after 23 days.
///
/// *Groups* here are the provider's groups of users, not Raft groups.
@Wire public struct LinkedIdentity: WireMessage, Equatable {
    /// The hash of the issuer and the subject.
    public let id: TokenHash
    /// The last sign-in at the provider.
    public internal(set) var signedIn: Timestamp
    /// The last sign-in that named the user's groups.
    public internal(set) var groupsConfirmed: Timestamp
    /// Whether the user is a *local administrator*: one who had a password before they linked the
    /// identity. They keep it, and are never suspended, for the day when the provider is gone.
    public internal(set) var keepsPassword = false
    /// Whether the user is an administrator only by a group.
    public internal(set) var grantsAdministrator = false
    /// The teams in which the user is only by a group.
    @Limit(CatalogLimits.teamsPerUser) public internal(set) var teams: [UserName] = []
    /// When the user was told to sign in again. The grace period begins then.
    public internal(set) var warned: Timestamp?
    /// The start of an outage of the provider during the grace period.
    public internal(set) var outageStart: Timestamp?
    /// How long earlier outages have extended the grace period.
    public internal(set) var outageSeconds: UInt32 = 0
    /// Whether the grace period has passed. Only a sign-in at the provider ends this.
    public internal(set) var isSuspended = false

    /// Returns the time between a warning and the suspension.
    static func gracePeriod(ofMaxAge maxAge: Duration) -> Duration {
        min(maxAge / 4, .seconds(7 * 86_400))
    }

    mutating func clearWarning() {
        (self.warned, self.outageStart, self.outageSeconds) = (nil, nil, 0)
        self.isSuspended = false
    }
}

/// The rights that a user's groups at the provider give them.
@Wire public struct MappedRights: WireMessage, Equatable {
    public var isAdministrator = false
    @Limit(CatalogLimits.teamsPerUser) public var teams: [Membership] = []
}

extension User {
    /// Whether the user's credentials work. Every check of a credential asks this.
    public var isActive: Bool { !self.isDisabled && self.identity?.isSuspended != true }

    /// Whether the user has no linked identity, or is a local administrator.
    public var mayHavePassword: Bool { self.identity?.keepsPassword ?? true }

    /// Returns whether the user may set or use a password.
    public func mayUsePassword(whenAllowed isAllowed: Bool) -> Bool {
        self.mayHavePassword && (isAllowed || self.isAdministrator)
    }

    /// Replaces the rights that groups gave. Those that somebody gave by hand stay as they are.
    public mutating func map(_ rights: MappedRights) {
        guard var identity else { return }
        if identity.grantsAdministrator || !self.isAdministrator {
            self.isAdministrator = rights.isAdministrator
            identity.grantsAdministrator = rights.isAdministrator
        }
        let kept = self.teams.filter { !identity.teams.contains($0.team) }
        let mapped = rights.teams.filter { new in !kept.contains { $0.team == new.team } }
            .prefix(CatalogLimits.teamsPerUser - kept.count)
        identity.teams = mapped.map(\.team)
        self.teams = (kept + mapped).sorted { $0.team < $1.team }
        self.identity = identity
    }

    /// Returns the user as their row may be stored: a linked identity excludes a password, and
    /// remembers no right that was removed.
    var consistent: User {
        guard var identity else { return self }
        var user = self
        identity.teams.removeAll { team in !self.teams.contains { $0.team == team } }
        if !self.isAdministrator {
            (identity.grantsAdministrator, identity.keepsPassword) = (false, false)
        }
        if !identity.keepsPassword { (user.password, user.invitation) = (nil, nil) }
        user.identity = identity
        return user
    }

    /// Returns the user after any warning, suspension or lapse of mapped rights that is due.
    ///
    /// While the provider is down, nothing is due, and the grace period stands still. So every user
    /// has all of it to sign in.
    public func reviewed(maxAge: Duration, isProviderUp: Bool, by clock: GroupClock) -> User {
        guard var identity, !identity.isSuspended, !self.isRemoved else { return self }
        // These are in the future after a wrong clock was corrected.
        identity.signedIn = min(identity.signedIn, clock.time)
        identity.groupsConfirmed = min(identity.groupsConfirmed, clock.time)
        identity.warned = identity.warned.map { min($0, clock.time) }
        let age = clock.age(of: identity.signedIn)
        let grace = LinkedIdentity.gracePeriod(ofMaxAge: maxAge)
        if identity.keepsPassword || age < maxAge - grace {
            identity.clearWarning()
        } else if let warned = identity.warned, isProviderUp {
            let outage = identity.outageStart.map { clock.age(of: $0).components.seconds } ?? 0
            identity.outageSeconds = UInt32(
                clamping: Int64(identity.outageSeconds) + max(outage, 0))
            identity.outageStart = nil
            identity.isSuspended =
                age >= maxAge && clock.age(of: warned) >= grace + .seconds(identity.outageSeconds)
        } else if isProviderUp {
            identity.warned = clock.time
        } else if identity.warned != nil {
            identity.outageStart = identity.outageStart ?? clock.time
        }
        var user = self
        user.identity = identity
        // Rights that the last sign-in confirmed last as long as the user stays active.
        let isUnconfirmed = identity.keepsPassword || identity.groupsConfirmed < identity.signedIn
        let hasLapsed = isUnconfirmed && clock.age(of: identity.groupsConfirmed) >= maxAge
        if identity.isSuspended || hasLapsed && isProviderUp { user.map(MappedRights()) }
        return user
    }
}
