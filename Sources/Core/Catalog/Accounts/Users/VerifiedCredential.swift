/// A user's credential that a group's leader has verified before proposing a command for them.
///
/// Account commands are reserved to the operator, but users such as administrators may submit them
/// through any edge. The edge forwards the secret and the leader verifies it, so a compromised edge
/// can't manage the accounts of users who don't use it.
public enum VerifiedCredential: Equatable, Sendable {
    /// A session, and the time since its user last entered the password.
    case session(SignedInUser, age: Duration)
    /// A secret with this hash. The command checks what it authorizes.
    case secret(TokenHash)
    /// A valid token from a confirmation mail.
    case confirmation(MailToken)

    /// Whether the user is an administrator and has recently entered the password.
    public var isAdministrator: Bool {
        guard case .session(let signedIn, _) = self else { return false }
        return signedIn.user.isAdministrator && self.isRecentlyAuthenticated(as: signedIn.user.name)
    }

    func isManager(of team: UserName) -> Bool {
        guard case .session(let signedIn, _) = self else { return false }
        return signedIn.user.teams.contains { $0.team == team && $0.role == .manager }
    }

    func isRecentlyAuthenticated(as name: UserName) -> Bool {
        guard case .session(let signedIn, let age) = self else { return false }
        return signedIn.user.name == name && UserSession.isRecent(age)
    }

    func isUser(_ owner: OwnerID) -> Bool {
        guard case .session(let signedIn, _) = self else { return false }
        return signedIn.user.name.owner == owner
    }
}

/// A command that a leader may propose on behalf of a user. No credential allows any other.
public protocol DelegatedCommand: Command {
    /// Returns whether a user with this credential may have the command proposed.
    func isAllowed(to proof: VerifiedCredential) -> Bool
}

extension AnyCommand {
    /// Returns whether this is a `DelegatedCommand` that the credential allows.
    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        (self.command as? any DelegatedCommand)?.isAllowed(to: proof) ?? false
    }
}
