import Catalog
import ClusterClient
import DriveAccess
import IORuntime
import Primitives

/// Sign-ins that a user approves in a browser on behalf of an app. Each has an ID that only the app
/// can derive from its secret.
extension UserAuthenticator {
    /// Verifies a password, and leaves a pending session for the app to claim.
    ///
    /// - Returns: `false` if another user has already approved this sign-in.
    /// - Throws: As `signIn` does.
    package func approve(_ login: TokenHash, with credentials: SignIn) async throws -> Bool {
        var pending = credentials
        pending.lifetimeSeconds = LoginApproval.lifetimeSeconds
        let account = try await self.directory.account(pending.name, deadline: self.deadline)
        let user = try await self.verify(
            pending, of: account, for: .pendingSession, login, deadline: self.deadline)
        let approve = ApproveLogin(login, by: user)
        return try await self.cluster.submit(approve, deadline: self.deadline) == .loginApproved
    }

    /// Returns the user who approved a sign-in, or `nil` if nobody has.
    package func approver(of login: TokenHash) async throws -> UserName? {
        try await self.directory.find(LoginApprovalQuery(login), deadline: self.deadline)?.user
    }

    /// Creates the token of an approved sign-in. Returns `nil` before the approval, and after the
    /// first success.
    package func claim(_ login: TokenHash) async throws -> (user: UserName, token: String)? {
        guard let user = try await self.approver(of: login) else { return nil }
        let token = self.makeToken(for: user)
        let claim = ClaimUserSession(
            login, of: user, token: TokenHash(of: token), lifetimeSeconds: Self.lifetimeSeconds)
        let outcome = try await self.cluster.submit(claim, deadline: self.deadline)
        return outcome == .sessionClaimed ? (user, token) : nil
    }
}
