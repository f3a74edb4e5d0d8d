import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Finds out who is signed in by a session's token, and signs users in with their passwords.
///
/// Clients send the secret of their session as a bearer token, as the password of HTTP's basic authentication, or
/// in a cookie.
package final class UserAuthenticator: Sendable {
    let environment: any Environment
    private let cluster: ClusterClient
    private let passwords: PasswordHashing
    private let known: TTLCache<[UInt8], SignedInUser, ClusterError>
    let byPassword: PasswordSessions

    /// How long an ended session may still work.
    private static let sessionLifetime: Duration = .seconds(1)
    private static let maxSessions = 100_000
    private static let maxAbsences = 1_000
    /// For somebody who finds too many others signing in.
    private static let crowdSeconds: UInt64 = 3
    /// A session ends after this time, whether it is used or not.
    package static let lifetimeSeconds: UInt32 = 180 * 86_400

    package init(
        environment: any Environment, cluster: ClusterClient, passwords: PasswordHashing
    ) {
        self.environment = environment
        self.cluster = cluster
        self.passwords = passwords
        self.known = TTLCache(
            lifetime: Self.sessionLifetime, maxFacts: Self.maxSessions,
            maxAbsences: Self.maxAbsences)
        self.byPassword = PasswordSessions(salt: environment.randomBytes(16))
    }

    // MARK: Who is asking

    /// Nil if the request has no valid token.
    package func user(
        asking exchange: APIExchange, deadline: Instant
    ) async throws(Refusal) -> SignedInUser? {
        guard let text = Self.token(of: exchange) else { return nil }
        return try await self.user(withToken: text, for: exchange, deadline: deadline)
    }

    /// Nil if it is no token of a session, or the session has ended.
    package func user(
        withToken text: String, for exchange: APIExchange, deadline: Instant
    ) async throws(Refusal) -> SignedInUser? {
        guard let secret = PersonalSecret(text), secret.kind == .session else { return nil }
        return try await self.user(
            withSession: SessionToken(of: text), in: secret.slot, for: exchange, deadline: deadline)
    }

    /// Authenticates a request as one of a session. The request stops if that is revoked later.
    ///
    /// - Returns: `nil` if the session is revoked, expired or suspended.
    package func user(
        withSession token: SessionToken, in slot: Slot, for exchange: APIExchange,
        deadline: Instant
    ) async throws(Refusal) -> SignedInUser? {
        // A revocation may be what has woken the request, and the cache wouldn't show it yet.
        let found = try await self.session(
            token, in: slot, isFreshOnly: exchange.hasWaited, deadline: deadline)
        guard let found else { return nil }
        exchange.requireCredential { try await self.session(token, in: slot, deadline: $0) != nil }
        return found
    }

    func session(
        _ token: SessionToken, in slot: Slot, isFreshOnly: Bool = false, deadline: Instant
    ) async throws(Refusal) -> SignedInUser? {
        do throws(ClusterError) {
            return try await self.known.fact(
                token.sha256, in: self.environment, deadline: deadline, isFreshOnly: isFreshOnly
            ) {
                () async throws(ClusterError) -> SignedInUser? in
                let found = try await self.cluster.query(
                    UserSessionQuery(token, in: slot), deadline: deadline
                ).found
                if let found { self.noteUse(of: found.session) }
                return found
            }
        } catch { throw Refusal(of: error) }
    }

    /// Returns whether a request's session may take sensitive actions without the password.
    package func isRecentlyAuthenticated(
        _ session: UserSession, of exchange: APIExchange, deadline: Instant
    ) async throws(Refusal) -> Bool {
        if session.isRecentlyAuthenticated(at: self.environment.wallClock) { return true }
        // The user may have given the password a moment ago, at any edge.
        self.forget(session.token)
        let current = try await self.user(asking: exchange, deadline: deadline)
        return current?.session.isRecentlyAuthenticated(at: self.environment.wallClock) == true
    }

    /// Lets the user see when the session was last used. Nobody waits for this, and it may fail.
    private func noteUse(of session: UserSession) {
        let last = session.lastUsed ?? session.created
        guard self.environment.wallClock - last >= CatalogLimits.sessionUseInterval else { return }
        self.cluster.loop.spawn {
            do throws(ClusterError) {
                _ = try await self.cluster.submit(
                    TouchUserSession(session.token, of: session.user),
                    deadline: self.environment.now + self.cluster.settings.callTimeout)
            } catch {
                // The next use is noted instead.
            }
        }
    }

    /// The user who sent a request of another protocol with a session's token. Nil if the request is signed
    /// in another way.
    package func requester(_ exchange: APIExchange) async throws(Refusal) -> Requester? {
        guard let field = exchange.head.headers.text("authorization"),
            field.lowercased().hasPrefix("bearer ")
        else { return nil }
        let signedIn = try await self.user(asking: exchange, deadline: exchange.deadline)
        guard let signedIn else {
            throw Refusal(.forbidden, "The session has ended; sign in again")
        }
        guard signedIn.session.mayManageAccount else {
            throw Refusal(.forbidden, "A session with a scope opens only the files API")
        }
        let principal = Principal(
            signedIn.user.name.owner, teams: signedIn.user.teams, label: signedIn.session.label)
        return Requester(
            principal: principal, payload: .unsigned, chain: nil, isPresigned: false)
    }

    /// The token that a request carries, wherever it is.
    package static func token(of exchange: APIExchange) -> String? {
        if let field = exchange.head.headers.text("authorization") {
            let words = field.split(separator: " ", maxSplits: 1)
            guard words.count == 2 else { return nil }
            switch words[0].lowercased() {
            case "bearer": return String(words[1])
            case "basic": return Self.credentials(of: exchange.head)?.password
            default: return nil
            }
        }
        return exchange.head.headers.text("cookie").flatMap(
            SessionCookie(for: exchange.request).token)
    }

    /// The name and password of HTTP's basic authentication (RFC 7617).
    static func credentials(of request: RequestHead) -> (name: String, password: String)? {
        guard let field = request.headers.text("authorization") else { return nil }
        let words = field.split(separator: " ", maxSplits: 1)
        guard words.count == 2, words[0].lowercased() == "basic",
            let plain = Base64.decode(String(words[1])),
            let colon = plain.firstIndex(of: UInt8(ascii: ":"))
        else { return nil }
        return (Self.text(plain[..<colon]), Self.text(plain[(colon + 1)...]))
    }

    /// What Windows-1252 has at 0x80 to 0x9f, where Latin-1 has control characters.
    private static let windowsScalars = Array(
        "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ".unicodeScalars)

    /// Decodes UTF-8, or else Latin-1, which Windows and Python's `requests` send (RFC 7617 §B.2).
    private static func text(_ bytes: ArraySlice<UInt8>) -> String {
        if let text = String(validating: bytes, as: UTF8.self) { return text }
        let scalars = bytes.map {
            (0x80...0x9f).contains($0) ? Self.windowsScalars[Int($0) - 0x80] : Unicode.Scalar($0)
        }
        return String(String.UnicodeScalarView(scalars))
    }

    /// Whether the token came in a cookie, which browsers also send for pages of other sites.
    package static func isFromCookie(_ request: RequestHead) -> Bool {
        !request.headers.contains("authorization")
    }

    // MARK: Signing in and out

    package struct NewSession: Sendable {
        /// The only time that anybody sees it.
        package let token: String
        package let name: SessionToken
    }

    package struct SignIn: Sendable {
        package let name: String
        package let password: String
        package let label: String
        /// The client's.
        package let address: String
        /// Of the user's second factor.
        package var code: String?
        /// Nil: the session may do everything that the user may do.
        package var scope: AccessScope?
        /// The session ends after this time, whether it is used or not.
        package var lifetimeSeconds = UserAuthenticator.lifetimeSeconds
        /// The token of a session to reauthenticate, or `nil` to create a session.
        package var existingToken: String?

        package init(name: String, password: String, label: String, address: String) {
            self.name = name
            self.password = password
            self.label = label
            self.address = address
        }
    }

    /// Throws unless the password is the user's.
    package func signIn(
        _ wanted: SignIn, deadline: Instant
    ) async throws(Refusal) -> NewSession {
        // Somebody who doesn't exist costs as much time as somebody who does.
        let user = UserName(wanted.name)
        let record = try await self.passwordRecord(of: user, deadline: deadline)
        let (salt, cost) = (record?.salt ?? [], record?.costBits ?? PasswordRecord.newCostBits)
        guard
            let key = await self.passwords.key(
                of: wanted.password, salt: salt, costBits: cost, from: wanted.address)
        else {
            throw .tooManyPasswords(waitSeconds: Self.crowdSeconds)
        }
        // The group is asked for unknown users too, so that the time doesn't tell who there is.
        guard let user else { throw Self.wrongPassword }
        let secret = PersonalSecret(
            .session, in: user.slot,
            random: self.environment.randomBytes(PersonalSecret.randomBytes))
        let token = wanted.existingToken ?? secret.text
        let session = SessionToken(of: token)
        let outcome: ClusterClient.SignIn
        do throws(ClusterError) {
            outcome = try await self.cluster.signIn(user, deadline: deadline) { group in
                var request = SignInRequest(
                    group: group, user: user, passwordKey: key, token: session,
                    label: wanted.label, lifetimeSeconds: wanted.lifetimeSeconds,
                    address: wanted.address)
                request.code = wanted.code
                request.scope = wanted.scope
                request.isReauthentication = wanted.existingToken != nil
                return request
            }
        } catch { throw Refusal(of: error) }
        switch outcome {
        case .signedIn: return NewSession(token: token, name: session)
        case .wrongPassword: throw Self.wrongPassword
        case .codeNeeded: throw Self.codeNeeded
        case .tooManyAttempts(let seconds):
            throw .tooManyPasswords(waitSeconds: UInt64(seconds))
        }
    }

    /// The password was right.
    package static let codeNeeded = Refusal(
        .ofProtocol, status: .unauthorized,
        "A code is needed: the one that your app shows now, or a recovery code")

    private static let wrongPassword = Refusal(
        .ofProtocol, status: .unauthorized, "The username or the password is wrong")

    private func passwordRecord(
        of user: UserName?, deadline: Instant
    ) async throws(Refusal) -> PasswordRecord? {
        guard let user else { return nil }
        do throws(ClusterError) {
            return try await self.cluster.query(UserQuery(user), deadline: deadline).found?
                .password
        } catch { throw Refusal(of: error) }
    }

    /// Ends a session. This edge refuses its token at once, others within a second.
    package func end(
        _ session: SessionToken, of user: UserName, deadline: Instant
    ) async throws(Refusal) -> Bool {
        do throws(ClusterError) {
            let outcome = try await self.cluster.submit(
                EndUserSession(session, of: user), deadline: deadline)
            self.known.forget(session.sha256)
            return outcome == .sessionEnded
        } catch { throw Refusal(of: error) }
    }

    /// Lets this edge ask who the session belongs to again, because the user has changed something. Others ask within a
    /// second.
    package func forget(_ session: SessionToken) { self.known.forget(session.sha256) }

    package func sessions(
        of user: UserName, deadline: Instant
    ) async throws(Refusal) -> [UserSession] {
        do throws(ClusterError) {
            return try await self.cluster.query(
                UserSessionsQuery(of: user), deadline: deadline
            ).found ?? []
        } catch { throw Refusal(of: error) }
    }
}
