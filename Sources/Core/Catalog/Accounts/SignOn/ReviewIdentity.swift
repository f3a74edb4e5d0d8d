import OrderedStorage
import Primitives
import Wire

/// Warns or suspends a user who hasn't signed in at the provider for long. See `User.reviewed`.
@Wire public struct ReviewIdentity: Command {
    public static let rules = CommandRules(
        tag: 103, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    @Label("of") public let name: UserName
    public let maxAgeSeconds: UInt32
    public let isProviderUp: Bool
    /// Whether lost teams are recorded in their logs.
    public var auditsTeams: Bool = false

    public enum Outcome: UInt8, CommandOutcome {
        case userChanged = 52
        case noSuchUser = 51
    }

    public var slot: Slot? { self.name.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let before = try entry.view.users.user(self.name) else { return .noSuchUser }
        let maxAge = Duration.seconds(self.maxAgeSeconds)
        let user = before.reviewed(maxAge: maxAge, isProviderUp: self.isProviderUp, by: entry.clock)
        guard user != before else { return .userChanged }
        try entry.set(user)
        try entry.auditProviderChanges(from: before, to: user)
        if self.auditsTeams { try entry.auditLostTeams(from: before, to: user) }
        if before.identity?.warned == nil, user.identity?.warned != nil, user.isActive {
            let deadline = entry.now + LinkedIdentity.gracePeriod(ofMaxAge: maxAge)
            entry.notify(self.name, .signInDue, deadline: deadline)
        } else if before.isActive, !user.isActive {
            entry.notify(self.name, .suspended)
        }
        return .userChanged
    }
}

extension OpenEntry {
    /// Tells a user about their own account.
    func notify(_ user: UserName, _ kind: UserNotification.Kind, deadline: Timestamp? = nil) {
        let notification = UserNotification(
            recipient: user, kind: kind, item: DriveItem(.root, in: user.drive), origin: user.drive,
            name: user.text, actors: [], time: self.now, first: self.version, last: self.version,
            count: 1, deadline: deadline)
        self.put(notification.topic, notification)
    }

    /// Records a user's removal in the log of each team that they have lost.
    func auditLostTeams(from before: User, to user: User) throws(StoreError) {
        let event = AuditEntry(
            .memberRemoved, by: .system, from: .provider, at: self.now, name: user.name.text)
        for old in before.teams where !user.teams.contains(where: { $0.team == old.team }) {
            try self.auditQueue.add(
                QueuedAudit(
                    slot: user.name.slot, drive: old.team.drive, position: self.version.position,
                    ordinal: 0, event: event))
        }
    }

    /// Logs a suspension, its end, and a change of the administrator's right.
    func auditProviderChanges(from before: User, to user: User) throws(StoreError) {
        let (name, isSuspended) = (user.name, user.identity?.isSuspended == true)
        if before.identity?.isSuspended != isSuspended {
            let action: AuditAction = isSuspended ? .suspended : .resumed
            try self.audit(action, of: name, by: .system, from: .provider, ordinal: 1)
        }
        if before.isAdministrator != user.isAdministrator {
            let action: AuditAction = user.isAdministrator ? .promotedByGroup : .demotedByGroup
            try self.audit(action, of: name, by: .system, from: .provider, ordinal: 2)
        }
    }
}

extension UsersView {
    /// Returns the next users of this group, and where to continue.
    public func page(after last: UserName?) throws(StoreError) -> Page<User, UserName> {
        try self.view.ownedPage(of: Tables.users, after: last, limit: CatalogLimits.usersPage)
    }
}

extension RequestOrigin {
    /// The origin of the changes that follow from the provider's word.
    public static let provider = RequestOrigin(address: "", label: "single sign-on")
}
