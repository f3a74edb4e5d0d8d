import OrderedStorage
import Primitives
import Wire

/// Revokes one of a user's sessions.
@Wire public struct RevokeUserSession: Command {
    public static let rules = CommandRules(
        tag: 52, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") public let token: TokenHash
    @Label("of") public let user: UserName
    /// Whether the jobs that the session has started end too. They don't if it signs itself out.
    public private(set) var endsJobs = false

    public enum Outcome: UInt8, CommandOutcome {
        case sessionRevoked = 55
        case noSuchSession = 56
    }

    public var slot: Slot? { self.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let session = try entry.view.users.sessions(of: self.user).first {
            $0.token == self.token
        }
        guard let session else { return .noSuchSession }
        try CreateUserSession.delete(session, in: entry)
        if self.endsJobs {
            for job in try entry.view.jobs(of: self.user) where job.signIn?.session == self.token {
                try job.end(for: .sessionRevoked, in: entry)
            }
        }
        entry.wakeClients(of: self.user)
        return .sessionRevoked
    }
}
