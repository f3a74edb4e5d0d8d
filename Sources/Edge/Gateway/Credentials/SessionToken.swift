import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import HTTPSyntax
import ObjectAccess
import Primitives

/// The token of a session or an app password.
struct SessionToken: Credential {
    let users: UserAuthenticator
    let token: TokenHash
    let slot: Slot
    /// Whether a user who `needsTwoFactor` is let in. The API must then limit what they do.
    let allowsSetup: Bool

    init(_ text: String, _ users: UserAuthenticator, allowsSetup: Bool = false) throws {
        guard let secret = BearerToken(text), secret.kind == .session else {
            throw Denial.unknown(.session)
        }
        (self.users, self.allowsSetup) = (users, allowsSetup)
        (self.token, self.slot) = (TokenHash(of: text), secret.slot)
    }

    func verify(_ lookups: Lookups, since earlier: Identity<SessionUser>?) async throws
        -> Identity<SessionUser>
    {
        let found = try await self.users.session(
            self.token, in: self.slot, lookups, since: earlier?.holder)
        // App passwords keep working, since a device has no way to set up anything. Without a
        // password, two-factor authentication is up to the identity provider.
        if earlier == nil, found.session.mayManageAccount, !found.hasTwoFactor,
            found.user.mayHavePassword,
            try await Basis.ignoringIfBrief({
                try await self.users.directory.policy(deadline: lookups.deadline).requiresTwoFactor
            })
        {
            // The user may finish the setup at another edge, and must then be let in at once.
            self.users.forget(self.token)
            guard self.allowsSetup else { throw Refusal.twoFactorRequired }
            let limited = SessionUser(
                found.session, of: found.user, hasTwoFactor: false, needsTwoFactor: true)
            return Identity(limited, self.users)
        }
        return Identity(found, self.users)
    }
}

extension Identity<SessionUser> {
    init(_ found: SessionUser, _ users: UserAuthenticator) {
        self.init(
            found, sender: .user(found.user.name.text),
            limits: .init(
                expires: found.session.expires,
                signIn: DriveJob.SignIn(session: found.session.token, epoch: found.session.epoch)),
            recentSignIn: {
                guard found.session.mayManageAccount else { throw Refusal.appCannotPurge }
                guard try await users.isRecentlyAuthenticated(found.session) else {
                    throw Refusal.reauthenticationRequired
                }
            })
    }
}

extension Gateway {
    /// Authorizes a request by the session token in its `Authorization` header or cookie.
    ///
    /// - Parameter allowsSetup: Whether to let in a user who `needsTwoFactor`.
    /// - Throws: A `Denial` if it has no valid token, which each API reports in its own way.
    package func authorizeSession(
        of exchange: APIExchange, allowsSetup: Bool = false
    ) async throws -> Authorized<SessionUser> {
        guard let text = UserAuthenticator.token(of: exchange) else { throw Denial.noCredential }
        return try await self.authorize(
            SessionToken(text, self.users, allowsSetup: allowsSetup), for: exchange)
    }

    /// Authorizes an S3 request by a bearer token. Returns `nil` if it has none.
    ///
    /// - Throws: 403 if the session is invalid or scoped.
    package func authorizeBearer(of exchange: APIExchange) async throws -> Authorized<S3Signer>? {
        guard exchange.head.hasBearerToken else { return nil }
        do {
            return try await self.authorizeSession(of: exchange).map { signedIn in
                guard signedIn.session.mayManageAccount else {
                    throw Refusal(.outsideScope, "A scoped session can't be used with this API")
                }
                return S3Signer(principal: Principal(of: signedIn))
            }
        } catch let denial as Denial {
            throw Refusal(denial, "The session has expired or was revoked; sign in again")
        }
    }
}
