import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing
import Wire

/// Authenticates users by session token, and signs them in by password.
///
/// Clients send the token as a bearer token, as the password of Basic authentication, or in a
/// cookie. All methods throw 503 if metadata is unavailable.
package final class UserAuthenticator: Sendable {
    let environment: any Environment
    let cluster: ClusterClient
    private let passwords: PasswordHashing
    /// Sessions by their tokens' hashes. A revoked one may still work for the cache's lifetime.
    private let known = TTLCache<[UInt8], SignedInUser>(
        lifetime: .seconds(1), maxEntries: 100_000, maxNegativeEntries: 1_000,
        sizeBytes: { 512 + 2 * $0.encoded.count }, owner: { $0.user.name.text })
    let byPassword: PasswordSessions
    let failures: FailedSignIns
    package let directory: UserDirectory

    /// How long a session lasts after its last use, by default.
    package static let lifetimeSeconds: UInt32 = 180 * 86_400

    package init(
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

    /// Returns the request's user, or `nil` if it has no valid session token.
    ///
    /// - Parameter allowsSetup: Whether to return a user who `needsTwoFactor` instead of throwing
    ///   403. The caller must then limit what they do.
    package func user(
        asking exchange: APIExchange, allowsSetup: Bool = false, deadline: Instant? = nil
    ) async throws -> SignedInUser? {
        guard let text = Self.token(of: exchange) else { return nil }
        return try await self.user(
            withToken: text, for: exchange, allowsSetup: allowsSetup,
            deadline: deadline ?? self.deadline)
    }

    /// Returns the user of a token, or `nil` if it is malformed, expired, suspended or revoked. The
    /// request is stopped if the session is revoked later.
    func user(
        withToken text: String, for exchange: APIExchange, allowsSetup: Bool = false,
        deadline: Instant
    ) async throws -> SignedInUser? {
        guard let secret = BearerToken(text), secret.kind == .session else { return nil }
        let (token, slot) = (TokenHash(of: text), secret.slot)
        // A revocation may be what woke the request, and the cache wouldn't show it yet.
        let found = try await self.session(
            token, in: slot, bypassCache: exchange.hasWaited, deadline: deadline)
        guard let found else { return nil }
        exchange.user = found.user.name.text
        await LoopAccount.awaitTurn()
        if found.needsTwoFactor {
            // The user may finish the setup at another edge, and must then be let in at once.
            self.forget(token)
            guard allowsSetup else { throw Self.twoFactorRequired }
        }
        exchange.requireCredential { try await self.session(token, in: slot, deadline: $0) != nil }
        self.requireTeams(of: found, for: exchange)
        return found
    }

    /// Returns whether a session has ended, which the cache may not show yet.
    package func hasEnded(_ session: UserSession, deadline: Instant) async throws -> Bool {
        try await self.session(
            session.token, in: session.user.slot, bypassCache: true, deadline: deadline) == nil
    }

    /// Fails a request that waited while its user left a team, because its queries and commands
    /// still claim the membership. The client's retry has the current teams.
    func requireTeams(of signedIn: SignedInUser, for exchange: APIExchange) {
        guard !signedIn.user.teams.isEmpty else { return }
        exchange.authorization.require(.afterWait) { deadline in
            let session = signedIn.session
            let current = try await self.session(
                session.token, in: session.user.slot, deadline: deadline)
            guard let teams = current?.user.teams, !signedIn.user.teams.allSatisfy(teams.contains)
            else { return true }
            throw Refusal(.unavailable, cause: "the user's teams have changed")
        }
    }

    func session(
        _ token: TokenHash, in slot: Slot, bypassCache: Bool = false, deadline: Instant
    ) async throws -> SignedInUser? {
        // The user of a known session doesn't queue with unauthenticated clients to reload it.
        if let last = self.known.lastValue(token.sha256) {
            TenantContext.current.identify(as: .user(last.user.name.text))
        }
        return try await self.known.value(
            token.sha256, in: self.environment, deadline: deadline, bypassCache: bypassCache
        ) {
            guard
                var found = try await self.directory.find(
                    UserSessionQuery(token, in: slot), deadline: deadline)
            else { return nil }
            self.noteUse(of: found.session)
            // App passwords keep working. A device has no way to set up anything.
            // Without a password, two-factor authentication is up to the identity provider.
            if found.session.mayManageAccount, !found.hasTwoFactor, found.user.mayHavePassword {
                let policy = try await self.directory.policy(deadline: deadline)
                found.needsTwoFactor = policy.requiresTwoFactor
            }
            return found
        }
    }

    /// Returns whether a request's session may take sensitive actions without the password.
    package func isRecentlyAuthenticated(
        _ session: UserSession, of exchange: APIExchange
    ) async throws -> Bool {
        if session.isRecentlyAuthenticated(at: self.cluster.clock.time) { return true }
        // The user may have just reauthenticated, at any edge.
        self.forget(session.token)
        let current = try await self.user(asking: exchange, allowsSetup: true)
        return current?.session.isRecentlyAuthenticated(at: self.cluster.clock.time) == true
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

    /// Authenticates an S3 request by a bearer token. Returns `nil` if it has none.
    ///
    /// - Throws: 403 if the session is invalid or scoped.
    package func requester(_ exchange: APIExchange) async throws -> Requester? {
        guard let header = exchange.head.headers.text("authorization"),
            header.lowercased().hasPrefix("bearer ")
        else { return nil }
        let signedIn = try await self.user(asking: exchange)
        guard let signedIn else {
            throw Refusal(.forbidden, "The session has expired or was revoked; sign in again")
        }
        guard signedIn.session.mayManageAccount else {
            throw Refusal(.forbidden, "A scoped session can't be used with this API")
        }
        let principal = Principal(of: signedIn)
        return Requester(principal: principal, payload: .unsigned, chain: nil, isPresigned: false)
    }

    /// Returns the session token in the request's `Authorization` header or cookie.
    package static func token(of exchange: APIExchange) -> String? {
        if let header = exchange.head.headers.text("authorization") {
            // Every S3 request comes here twice, and splitting a string is slow.
            if header.hasBytePrefix("AWS4-") { return nil }
            let words = header.splitBytes(separator: " ", maxSplits: 1)
            guard words.count == 2 else { return nil }
            switch words[0].lowercased() {
            case "bearer": return String(words[1])
            case "basic": return Self.credentials(of: exchange.head)?.password
            default: return nil
            }
        }
        return exchange.head.headers.text("cookie").flatMap(
            SessionCookie(for: exchange).token)
    }

    /// Returns the credentials of HTTP Basic authentication (RFC 7617).
    package static func credentials(of request: RequestHead) -> (name: String, password: String)? {
        guard let header = request.headers.text("authorization") else { return nil }
        let words = header.splitBytes(separator: " ", maxSplits: 1)
        guard words.count == 2, words[0].lowercased() == "basic",
            let plain = Base64.decode(String(words[1])),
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
        throw Refusal(.protocolSpecific, status: .unauthorized, "The session was revoked")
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
        func fail(_ reason: FailedSignIns.Reason) {
            let known = record == nil ? nil : user
            self.failures.note(
                known == nil ? .unknownUser : reason, of: known, from: wanted.address)
        }
        let (salt, cost) = (record?.salt ?? [], record?.costBits ?? self.passwords.newCostBits)
        let key = try await self.passwords.key(of: wanted.password, salt: salt, costBits: cost)
        // For the same reason, unknown users go to the group too. Only invalid names stop here.
        guard let user else {
            fail(.unknownUser)
            throw Self.wrongPassword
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
            fail(account?.isDisabled == true ? .disabled : .wrongPassword)
            throw Self.wrongPassword
        case .codeNeeded:
            // Every sign-in with two-factor authentication begins without a code.
            if wanted.code?.isEmpty == false { fail(.wrongCode) }
            throw Self.codeNeeded
        case .twoFactorRequired: throw Self.twoFactorRequired
        case .passwordsOff:
            throw Refusal(
                .unauthorized, code: "sso-required",
                "Passwords are turned off. Use single sign-on in a browser, or an app password")
        case .tooManyAttempts(let seconds):
            fail(.throttled)
            throw Refusal.tooManyPasswords(waitSeconds: UInt64(seconds))
        }
    }

    /// The password was correct, but a valid two-factor code is missing.
    private static let codeNeeded = Refusal(
        .unauthorized, code: "code-needed",
        "Enter the code from your authenticator app, or a recovery code", field: "code")

    package static let twoFactorRequired = Refusal(
        .forbidden, code: "two-factor-required",
        "Your administrator requires two-factor authentication. Set it up in the web app")

    private static let wrongPassword = Refusal(
        .protocolSpecific, status: .unauthorized, "Incorrect username or password")

    /// Revokes a session, and returns whether it existed. This edge rejects its token immediately,
    /// and the others within a second.
    package func revoke(
        _ session: TokenHash, of user: UserName, for exchange: APIExchange
    ) async throws -> Bool {
        // Sent even if the client has left, since it can't undo a later change.
        let outcome = try await self.cluster.submit(
            RevokeUserSession(session, of: user), deadline: exchange.deadline)
        exchange.authorization.noteWrite()
        self.known.forget(session.sha256)
        return outcome == .sessionRevoked
    }

    /// Evicts a session from this edge's cache after its user has changed. Other edges refresh
    /// within a second.
    package func forget(_ session: TokenHash) { self.known.forget(session.sha256) }

    /// Returns a user's active sessions.
    package func sessions(of user: UserName) async throws -> [UserSession] {
        try await self.cluster.query(UserSessionsQuery(of: user), deadline: self.deadline).found
            ?? []
    }
}
