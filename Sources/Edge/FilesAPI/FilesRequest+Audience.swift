import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess

extension FilesRequest {
    /// Throws 403 unless the request is from an audience. If only a recent sign-in is missing, the
    /// error has the type upon which clients ask for the password.
    func require(_ audience: FilesRoute.Audience) async throws {
        let outOfScope = Refusal(
            .outsideScope, code: "forbidden",
            "App passwords and scoped sessions can't do this. Sign in with your password")
        switch audience {
        case .anyone, .sessions: return
        case .allFiles:
            // A signed URL has the scope of the session that requested it.
            guard try self.subject.scope == nil else { throw outOfScope }
        case .users, .recentSignIn, .administrators:
            guard let signedIn, signedIn.session.mayManageAccount else { throw outOfScope }
            guard audience != .users else { return }
            guard audience == .recentSignIn || signedIn.user.isAdministrator else {
                throw Refusal.notAdministrator
            }
            let isRecent = try await self.users.isRecentlyAuthenticated(signedIn.session)
            guard isRecent else { throw Refusal.reauthenticationRequired }
            guard audience == .administrators else { return }
            // A demotion leaves the session valid, so the credential's own check would pass.
            self.users.requireAdministrator(signedIn.session, for: self.exchange)
        }
    }

    /// Returns whether an administrator's unscoped session sent the request.
    ///
    /// - Throws: 403 if it did, but needs a recent sign-in.
    func actsAsAdministrator() async throws -> Bool {
        guard let signedIn, signedIn.user.isAdministrator, signedIn.session.mayManageAccount else {
            return false
        }
        try await self.require(.administrators)
        return true
    }
}

extension Refusal {
    static let notAdministrator = Refusal(of: AccountError.forbidden)
}
