import OrderedStorage
import Primitives
import Wire

/// Creates a session for files only, on the authority of a session without a scope. It outlasts
/// that session.
@Wire public struct DeriveUserSession: Command {
    public static let rules = CommandRules(tag: 183, scope: .dataGroups, proposer: .edge)

    @Label("_") public let token: TokenHash
    @Label("from") public let parent: TokenHash
    @Label("of") public let user: UserName
    /// The client's address, and the new session's label.
    public let origin: RequestOrigin
    public var scope: AccessScope = .allFiles

    public enum Outcome: UInt8, CommandOutcome {
        case signedIn = 53
        /// The parent has a scope, or is no longer valid.
        case signInRefused = 54
    }

    public var slot: Slot? { self.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard
            let parent = try entry.view.users.session(
                self.parent, in: self.user.slot, at: entry.now)?.session,
            parent.user == self.user, parent.mayManageAccount
        else { return .signInRefused }
        try CreateUserSession.evictIfFull(entry.view.users.sessions(of: self.user), in: entry)
        var session = UserSession(
            token: self.token, user: self.user, epoch: parent.epoch, label: self.origin.label,
            created: entry.now, expires: parent.expires)
        session.scope = self.scope
        try entry.set(Tables.userSessions[self.user.slot, self.token.sha256], to: session)
        try entry.audit(.signedIn, of: self.user, from: self.origin)
        return .signedIn
    }
}
