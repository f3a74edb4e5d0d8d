import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Authenticates users by session token, and signs them in by password.
///
/// Clients send the token as a bearer token, as the password of Basic authentication, or in a
/// cookie. All methods throw 503 if metadata is unavailable.
package final class UserAuthenticator: Sendable {
    let environment: any Environment
    let cluster: ClusterClient
    private let passwords: PasswordHashing
    /// Sessions by their tokens' hashes. A revoked one may still work for the cache's lifetime.
    private let known = TTLCache<TokenWords, Result<SessionUser, Denial>>(
        lifetime: UserAuthenticator.cacheLifetime, maxEntries: 100_000, maxNegativeEntries: 1_000,
        sizeBytes: { if case .success(let found) = $0 { found.sizeBytes } else { 0 } },
        owner: { if case .success(let found) = $0 { found.user.name.text } else { nil } })
    let byPassword: PasswordSessions
    let failures: FailedSignIns
    package let directory: UserDirectory

    static let cacheLifetime: Duration = .seconds(1)
    /// How long a session lasts after its last use, by default.
    package static let lifetimeSeconds: UInt32 = 180 * 86_400

    init(
        environment: any Environment, cluster: ClusterClient, passwords: PasswordHashing,
        failures: FailedSignIns, callTimeout: Duration
    ) {
        self.failures = failures
        self.environment = environment
        self.cluster = cluster
        self.passwords = passwords
        self.directory = UserDirectory(
            environment: environment, cluster: cluster, callTimeout: callTimeout)
        self.byPassword = PasswordSessions(salt: environment.randomBytes(16))
    }

    var deadline: Instant { self.directory.deadline }

    // MARK: Authenticating

    /// Returns a session and its user.
    ///
    /// - Parameter earlier: The session as the request found it at first, if it checks again.
    /// - Throws: A `Denial` if the session is unknown, or has ended.
    func session(
        _ token: TokenHash, in slot: Slot, _ lookups: Lookups, since earlier: SessionUser? = nil
    ) async throws -> SessionUser {
        // The user of a known session doesn't queue with unauthenticated clients to reload it.
        let key = token.words
        if case .success(let last) = self.known.lastValue(key) {
            TenantContext.current.identify(as: last.tenant)
        }
        let known = try await self.known.value(
            key, in: self.environment, deadline: lookups.deadline,
            bypassCache: lookups.freshness == .current
        ) { try await self.load(token, in: slot, deadline: lookups.deadline) }
        guard let found = try known?.get() else { throw Denial.unknown(.session) }
        // The request's queries and commands still assume the membership. Its retry won't.
        if lookups.freshness == .recent, let teams = earlier?.user.teams,
            !teams.allSatisfy(found.user.teams.contains)
        {
            throw Refusal(.unavailable, cause: "the user's teams have changed")
        }
        return found
    }

    private func load(
        _ token: TokenHash, in slot: Slot, deadline: Instant
    ) async throws -> Result<SessionUser, Denial>? {
        let query = UserSessionQuery(token, in: slot)
        if let found = try await self.directory.find(query, deadline: deadline) {
            self.noteUse(of: found.session)
            return .success(
                SessionUser(found.session, of: found.user, hasTwoFactor: found.hasTwoFactor))
        }
        // The session doesn't work. A second query finds out why, for the operator's `Denial`.
        return try await self.directory.find(EndedSessionQuery(token, in: slot), deadline: deadline)
            .map { .failure(.ended(.session, of: $0.user.text, $0.end)) }
    }

    /// Returns a session as it is now, which the cache may not show yet, or `nil` if it has ended.
    package func current(_ session: UserSession, deadline: Instant) async throws -> UserSession? {
        do {
            return try await self.session(
                session.token, in: session.user.slot, Lookups(.current, by: deadline)
            ).session
        } catch is Denial { return nil }
    }

    /// Returns whether a session may take sensitive actions without the password.
    package func isRecentlyAuthenticated(_ session: UserSession) async throws -> Bool {
        if session.isRecentlyAuthenticated(at: self.cluster.clock.time) { return true }
        // The user may have just reauthenticated, at any edge.
        return try await self.current(session, deadline: self.deadline)?
            .isRecentlyAuthenticated(at: self.cluster.clock.time) == true
    }

    /// Requires that a session's user stays an administrator for as long as a request runs.
    package func requireAdministrator(_ session: UserSession, for exchange: APIExchange) {
        exchange.authorization.require { lookups in
            let found = try await self.session(session.token, in: session.user.slot, lookups)
            guard found.user.isAdministrator else { throw Denial.notAdministrator }
        }
    }

    /// Updates the session's last-used time in the background, on a best-effort basis.
    private func noteUse(of session: UserSession) {
        let last = session.lastUsed ?? session.created
        guard self.cluster.clock.time - last >= CatalogLimits.sessionUseInterval else { return }
        self.environment.loopRoles.background.spawn(for: TenantContext(.user(session.user.text))) {
            do {
                _ = try await self.cluster.submit(
                    TouchUserSession(session.token, of: session.user),
                    deadline: self.environment.now + self.cluster.settings.callTimeout)
            } catch {
                // The next use tries again.
            }
        }
    }

    /// Returns the session token in the request's `Authorization` header or cookie.
    package static func token(of exchange: APIExchange) -> String? {
        let headers = exchange.head.headers
        if let token = headers.credentials(scheme: "bearer") { return String(repairing: token) }
        if headers.contains("authorization") {
            return Self.credentials(of: exchange.head)?.password
        }
        return headers.text("cookie").flatMap { SessionCookie(for: exchange).token(in: $0) }
    }

    /// Returns the credentials of HTTP Basic authentication (RFC 7617).
    package static func credentials(of request: RequestHead) -> (name: String, password: String)? {
        guard let encoded = request.headers.credentials(scheme: "basic"),
            let plain = Base64.decode(String(repairing: encoded)),
            let colon = plain.firstIndex(of: UInt8(ascii: ":"))
        else { return nil }
        return (Self.text(plain[..<colon]), Self.text(plain[(colon + 1)...]))
    }

    /// The characters of Windows-1252 at 0x80 to 0x9f, where Latin-1 has control characters.
    private static let windowsScalars = Array(
        "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ".unicodeScalars)

    /// Decodes UTF-8, or else Latin-1, which Windows and Python's `requests` send (RFC 7617 §B.2).
    private static func text(_ bytes: ArraySlice<UInt8>) -> String {
        if let text = String(checking: bytes) { return text }
        let scalars = bytes.map {
            (0x80...0x9f).contains($0) ? Self.windowsScalars[Int($0) - 0x80] : Unicode.Scalar($0)
        }
        return String(repairing: scalars.flatMap(\.utf8))
    }

    /// Returns whether a token could only come from a cookie, which browsers also send on
    /// cross-site requests.
    package static func isFromCookie(_ request: RequestHead) -> Bool {
        !request.headers.contains("authorization")
    }

    // MARK: Signing in and out

    /// A new session's bearer token, and the hash under which it is stored.
    package struct NewSession: Sendable {
        /// The secret token. Only its hash is stored, so it can't be retrieved later.
        package let token: String
        package let name: TokenHash
        package let user: UserName
    }

    /// The credentials and origin of a sign-in attempt.
    @Memberwise package struct SignIn: Sendable {
        /// The username or confirmed email address, in any case.
        package let name: String
        package let password: String
        package let label: String
        /// The client's address.
        package let address: String
        /// The two-factor code, or a recovery code.
        package var code: String?
        /// The session's scope, or `nil` for everything that the user may do.
        package var scope: AccessScope?
        /// How long the session lasts after its last use.
        package var lifetimeSeconds: UInt32 = UserAuthenticator.lifetimeSeconds
        /// The token of a session to reauthenticate, or `nil` to create a session.
        package var existingToken: String?
    }

    /// Verifies a password, and creates or reauthenticates a session.
    ///
    /// - Throws: 401 if the password is wrong or a code is needed, or 429 after too many attempts.
    package func signIn(_ wanted: SignIn, deadline: Instant? = nil) async throws -> NewSession {
        let deadline = deadline ?? self.deadline
        let account = try await self.directory.account(wanted.name, deadline: deadline)
        // An invalid name gets no token, and `verify` refuses it.
        let token = wanted.existingToken ?? account.map { self.makeToken(for: $0.name) } ?? ""
        let session = TokenHash(of: token)
        let purpose: SignInPurpose = wanted.existingToken == nil ? .session : .reauthentication
        let user = try await self.verify(
            wanted, of: account, for: purpose, session, deadline: deadline)
        return NewSession(token: token, name: session, user: user)
    }

    /// Creates a session for files only, for the user of `parent`.
    package func derive(
        from parent: UserSession, scope: AccessScope, origin: RequestOrigin
    ) async throws -> NewSession {
        let token = self.makeToken(for: parent.user)
        let command = DeriveUserSession(
            TokenHash(of: token), from: parent.token, of: parent.user, origin: origin,
            scope: scope)
        if try await self.cluster.submit(command, deadline: self.deadline) == .signedIn {
            return NewSession(token: token, name: command.token, user: parent.user)
        }
        throw Refusal.unauthenticated(.unknown(.session), "The session was revoked")
    }

    func makeToken(for user: UserName) -> String {
        let random = self.environment.randomBytes(BearerToken.randomBytes)
        return BearerToken(.session, in: user.slot, random: random).text
    }

    /// Has the leader of the user's group verify the password and write the session.
    func verify(
        _ wanted: SignIn, of found: UserDirectory.Account?, for purpose: SignInPurpose,
        _ session: TokenHash, deadline: Instant
    ) async throws -> UserName {
        // Hash even for unknown users, so that timing doesn't reveal which exist.
        let (user, account) = (found?.name, found?.user)
        let record = account?.password
        func fail(_ reason: SignInFailure) {
            let known = record == nil ? nil : user
            self.failures.note(
                known == nil ? .unknownUser : reason, of: known, from: wanted.address)
        }
        let (salt, cost) = (record?.salt ?? [], record?.costBits ?? self.passwords.newCostBits)
        let key = try await self.passwords.key(of: wanted.password, salt: salt, costBits: cost)
        // For the same reason, unknown users go to the group too. Only invalid names stop here.
        guard let user else {
            fail(.unknownUser)
            throw Self.wrongPassword(.unknownUser)
        }
        // Only a session without a scope can set up two-factor authentication.
        let policy = wanted.scope == nil ? nil : try await self.directory.policy(deadline: deadline)
        let outcome = try await self.cluster.signIn(user, deadline: deadline) { group in
            var request = SignInRequest(
                group: group, user: user, passwordKey: key, token: session,
                label: wanted.label, lifetimeSeconds: wanted.lifetimeSeconds,
                address: wanted.address)
            request.code = wanted.code
            request.scope = wanted.scope
            request.purpose = purpose
            request.requiresTwoFactor = policy?.requiresTwoFactor ?? false
            return request
        }
        switch outcome {
        case .signedIn: return user
        case .wrongPassword:
            let reason: SignInFailure = account?.isDisabled == true ? .disabled : .wrongPassword
            fail(reason)
            throw Self.wrongPassword(record == nil ? .unknownUser : reason)
        case .codeNeeded:
            // Every sign-in with two-factor authentication begins without a code.
            let isWrong = wanted.code?.isEmpty == false
            if isWrong { fail(.wrongCode) }
            throw Refusal.unauthenticated(
                .signIn(isWrong ? .wrongCode : .codeMissing), code: "code-needed",
                "Enter the code from your authenticator app, or a recovery code", field: "code")
        case .twoFactorRequired: throw Refusal.twoFactorRequired
        case .passwordsOff:
            throw Refusal.unauthenticated(
                .signIn(.passwordsOff), code: "sso-required",
                "Passwords are turned off. Use single sign-on in a browser, or an app password")
        case .tooManyAttempts(let seconds):
            fail(.throttled)
            throw Refusal.tooManyPasswords(waitSeconds: UInt64(seconds))
        }
    }

    private static func wrongPassword(_ reason: SignInFailure) -> Refusal {
        .unauthenticated(.signIn(reason), "Incorrect username or password")
    }

    /// Revokes a session, and returns whether it existed. This edge rejects its token immediately,
    /// and the others within a second.
    ///
    /// Its jobs end too, unless it is the request's own, which is signing out.
    package func revoke(
        _ session: TokenHash, of user: UserName, for exchange: APIExchange
    ) async throws -> Bool {
        let isOwn = exchange.authorization.limits.signIn?.session == session
        let endsJobs =
            try await isOwn ? false : self.cluster.hasReached(.release04, by: exchange.deadline)
        // Sent even if the client has left, since it can't undo a later change.
        let outcome = try await self.cluster.submit(
            RevokeUserSession(session, of: user, endsJobs: endsJobs), deadline: exchange.deadline)
        exchange.authorization.noteWrite()
        self.known.forget(session.words)
        return outcome == .sessionRevoked
    }

    /// Evicts a session from this edge's cache after its user has changed. Other edges refresh
    /// within a second.
    package func forget(_ session: TokenHash) { self.known.forget(session.words) }

    /// Returns a user's active sessions.
    package func sessions(of user: UserName) async throws -> [UserSession] {
        try await self.cluster.query(UserSessionsQuery(of: user), deadline: self.deadline).found
            ?? []
    }
}

/// A `TokenHash` as a dictionary's key. It has no reference count, and is hashed in four steps.
private struct TokenWords: Hashable, BitwiseCopyable {
    let first, second, third, fourth: UInt64
}

extension TokenHash {
    fileprivate var words: TokenWords {
        self.sha256.withUnsafeBytes { $0.loadUnaligned(as: TokenWords.self) }
    }
}

extension RequestHead {
    package var hasBearerToken: Bool { self.headers.credentials(scheme: "bearer") != nil }
}

extension APIExchange {
    /// Identifies the request's session token for rate limits. It hasn't been verified.
    package var sessionHash: UInt64? {
        UserAuthenticator.token(of: self).map { StableHash.of($0.utf8) }
    }
}
