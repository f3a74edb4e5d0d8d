import OrderedStorage
import Primitives
import Wire

/// Gives a pending session its token, which makes it usable. This succeeds once.
///
/// Any node may propose it, because the leader verified the password when it created the session.
@Wire public struct ClaimUserSession: Command {
    public static let rules = CommandRules(tag: 207, scope: .dataGroups, proposer: .edge)

    /// The ID of the sign-in, under which the pending session is stored.
    @Label("_") public let login: TokenHash
    @Label("of") public let user: UserName
    public let token: TokenHash
    public let lifetimeSeconds: UInt32

    public enum Outcome: UInt8, CommandOutcome {
        case sessionClaimed = 208
        /// The session has expired, was revoked or was claimed before, or its user is disabled.
        case noPendingSession = 209
    }

    public var slot: Slot? { self.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = Tables.userSessions[self.user.slot, self.token.sha256]
        guard
            let pending = try entry.view.users.session(
                self.login, in: self.user.slot, at: entry.now, isPending: true)?.session,
            pending.user == self.user,
            try entry.view.get(key) == nil
        else { return .noPendingSession }
        var session = UserSession(
            token: self.token, user: self.user, epoch: pending.epoch, label: pending.label,
            created: pending.created, expires: entry.now + .seconds(Int64(self.lifetimeSeconds)))
        session.scope = pending.scope
        try CreateUserSession.delete(pending, in: entry)
        try entry.set(key, to: session)
        return .sessionClaimed
    }
}
