import OrderedStorage
import Primitives
import Wire

/// Records the use of a session, and renews its lifetime, so that a device stays signed in
/// while it syncs. Edges send it at most once per `CatalogLimits.sessionUseInterval`.
@Wire package struct TouchUserSession: Command {
    package static let rules = CommandRules(
        tag: 56, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") package let token: TokenHash
    @Label("of") package let user: UserName

    package enum Outcome: UInt8, CommandOutcome {
        case sessionTouched = 34
        case noSuchSession = 56
    }

    package var slot: Slot? { self.user.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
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
