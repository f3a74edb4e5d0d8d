import OrderedStorage
import Primitives
import Wire

/// Records the use of a session, and renews its lifetime, so that a device stays signed in
/// while it syncs. Edges send it at most once per `CatalogLimits.sessionUseInterval`.
@Wire public struct TouchUserSession: Command {
    public static let rules = CommandRules(
        tag: 56, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") public let token: TokenHash
    @Label("of") public let user: UserName

    public enum Outcome: UInt8, CommandOutcome {
        case sessionTouched = 34
        case noSuchSession = 56
    }

    public var slot: Slot? { self.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = Tables.userSessions[self.user.slot, self.token.sha256]
        guard
            var session = try entry.view.get(key),
            session.user == self.user, entry.now < session.expires
        else { return .noSuchSession }
        session.use(at: entry.now)
        try entry.set(key, to: session)
        return .sessionTouched
    }
}
