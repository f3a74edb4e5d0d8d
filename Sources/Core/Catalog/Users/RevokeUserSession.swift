import OrderedStorage
import Primitives
import Wire

/// Revokes one of a user's sessions.
@Wire package struct RevokeUserSession: Command {
    package static let rules = CommandRules(
        tag: 52, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") package let token: TokenHash
    @Label("of") package let user: UserName

    package enum Outcome: UInt8, CommandOutcome {
        case sessionRevoked = 55
        case noSuchSession = 56
    }

    package var slot: Slot? { self.user.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let session = try entry.view.users.sessions(of: self.user).first {
            $0.token == self.token
        }
        guard let session else { return .noSuchSession }
        try CreateUserSession.delete(session, in: entry)
        entry.wakeClients(of: self.user)
        return .sessionRevoked
    }
}
