import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// A username and password, from a client that supports nothing else. It acts through a session
/// that it opens, and that `PasswordSessions` remembers.
struct UserPassword: Credential {
    let users: UserAuthenticator
    let signIn: UserAuthenticator.SignIn

    func verify(_ lookups: Lookups, since earlier: Identity<SessionUser>?) async throws
        -> Identity<SessionUser>
    {
        // A lease would tell a right guess from a wrong one while guesses are throttled.
        Basis.current?.noteUntracked()
        // A transfer may outlast the session that its password opened.
        guard let earlier = earlier?.holder,
            earlier.session.expires - self.users.environment.wallClock
                > PasswordSessions.expiryMargin
        else { return Identity(try await self.open(lookups, since: earlier?.holder), self.users) }
        let current = try await self.users.session(
            earlier.session.token, in: earlier.session.user.slot, lookups, since: earlier)
        guard !current.hasTwoFactor, current.user.mayHavePassword else {
            throw Denial.signIn(.passwordNotEnough)
        }
        return Identity(current, self.users)
    }

    private func open(_ lookups: Lookups, since earlier: SessionUser?) async throws -> SessionUser {
        let (name, sessions) = (self.signIn.name, self.users.byPassword)
        let login = EmailAddress(name)?.text ?? UserName(typed: name)?.text ?? ""
        let source = PasswordSessions.Source(
            login: login, network: ClientNetwork(self.signIn.address))
        let key = sessions.key(of: self.signIn.password, from: source)
        do { try sessions.admit(key, from: source, now: self.users.environment.now) } catch {
            self.users.failures.note(.throttled, from: self.signIn.address)
            throw error
        }
        var denial = Denial.unknown(.session)
        // A cached session may have been revoked, so try twice.
        for _ in 0..<2 {
            let token = try await sessions.known.value(
                key, in: self.users.environment, deadline: lookups.deadline
            ) {
                let session = try await self.users.signIn(self.signIn, deadline: lookups.deadline)
                sessions.verified(key, from: source)
                return session.token
            }
            guard let token, let slot = BearerToken(token)?.slot else { break }
            do {
                let found = try await self.users.session(
                    TokenHash(of: token), in: slot, lookups, since: earlier)
                if try await self.isEnough(for: found, by: lookups.deadline) { return found }
                denial = .signIn(.passwordNotEnough)
            } catch let ended as Denial { denial = ended }
            sessions.known.forget(key)
        }
        throw denial
    }

    /// With two-factor authentication, the password alone isn't enough.
    private func isEnough(for found: SessionUser, by deadline: Instant) async throws -> Bool {
        let policy = try await self.users.directory.policy(deadline: deadline)
        let isAllowed = try await self.users.directory.config(deadline: deadline).allowsPasswords
        return !found.hasTwoFactor && !policy.requiresTwoFactor
            && found.user.mayUsePassword(whenAllowed: isAllowed)
    }
}

extension Gateway {
    /// Authorizes a request by a username and password.
    ///
    /// - Parameters:
    ///   - password: The password, or a session token.
    ///   - label: The label of the session that a password opens.
    /// - Throws: A `Denial` if they are invalid; 401 if the password is wrong or two-factor
    ///   authentication is on; or 429 after too many attempts.
    package func authorize(
        name: String, password: String, label: @autoclosure () -> String,
        for exchange: APIExchange
    ) async throws -> Authorized<SessionUser> {
        // An app password is a session's token, which names its user, so `name` isn't needed.
        guard BearerToken(password) == nil else {
            do {
                return try await self.authorize(SessionToken(password, self.users), for: exchange)
            } catch let denial as Denial {
                self.users.failures.note(.invalidAppPassword, from: exchange.clientAddress)
                throw denial
            }
        }
        let signIn = UserAuthenticator.SignIn(
            name: name, password: password, label: label(), address: exchange.clientAddress,
            scope: .allFiles, lifetimeSeconds: PasswordSessions.sessionSeconds)
        return try await self.authorize(
            UserPassword(users: self.users, signIn: signIn), for: exchange)
    }
}
