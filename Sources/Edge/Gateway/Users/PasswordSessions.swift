import Catalog
import Cryptography
import DriveAccess
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// Remembers which sessions names and passwords have opened, so that clients that send them with each request don't have
/// them hashed each time.
///
/// A hit tells the client that its password is right, without the leader's guess limit. So an entry
/// serves only the address that made it, and lookups have a guess limit of their own.
final class PasswordSessions: Sendable {
    struct Source: Hashable, Sendable {
        let user: UserName?
        let network: ClientNetwork
    }

    /// Different wrong passwords without a wait.
    private static let freeGuesses = 5
    private static let lifetime: Duration = .seconds(3_600)
    /// Longer than a session is remembered, so that no request meets its end.
    static let sessionSeconds: UInt32 = 2 * 3_600
    /// More than the clocks of an edge and of a group differ.
    static let expiryMargin: Duration = .seconds(300)
    private static let most = 10_000

    /// Keys are hashes with a salt of this process. Values are tokens.
    let known: TTLCache<[UInt8], String, Refusal>
    private let salt: [UInt8]
    private let delays = Mutex(GuessDelays<Source>())

    init(salt: [UInt8]) {
        self.salt = salt
        self.known = TTLCache(
            lifetime: Self.lifetime, renewalAge: Self.lifetime, maxFacts: Self.most,
            maxAbsences: 0)
    }

    func key(of password: String, from source: Source) -> [UInt8] {
        let text = "\(source.user?.text ?? "")\0\(source.network.text)\0\(password)"
        return SHA256.hash(self.salt + Array(text.utf8))
    }

    /// Admits a lookup. A miss counts as a wrong guess until `verified` is called.
    ///
    /// - Throws: 429 if the source has to wait, whether its password is right or not.
    func admit(_ key: [UInt8], from source: Source, now: Instant) throws(Refusal) {
        let wait = self.delays.withLock { delays -> Duration? in
            if let wait = delays.wait(for: source, free: Self.freeGuesses, now: now) { return wait }
            if !self.known.contains(key, at: now) {
                delays.failed(source, guess: GuessFingerprint(salted: key), now: now)
            }
            return nil
        }
        guard let wait else { return }
        throw .tooManyPasswords(waitSeconds: UInt64(clamping: wait.components.seconds + 1))
    }

    func verified(_ key: [UInt8], from source: Source) {
        self.delays.withLock { $0.forgive(source, guess: GuessFingerprint(salted: key)) }
    }
}

extension UserAuthenticator {
    /// Who sends a session's token, or their own name and password, as programs do that know nothing else. Nil if the
    /// request has neither. Throws if the password is wrong, or if the user has a second factor.
    ///
    /// - Parameter label: of the session that the password opens.
    package func user(
        askingByName exchange: APIExchange, label: String
    ) async throws(Refusal) -> SignedInUser? {
        guard let credentials = Self.credentials(of: exchange.head) else {
            return try await self.user(asking: exchange, deadline: exchange.deadline)
        }
        return try await self.user(
            named: credentials.name, password: credentials.password, label: label,
            for: exchange, deadline: exchange.deadline)
    }

    /// The same for a name and password that came in another way.
    ///
    /// - Parameter password: or the token of a session.
    package func user(
        named name: String, password: String, label: String, for exchange: APIExchange,
        deadline: Instant
    ) async throws(Refusal) -> SignedInUser? {
        guard PersonalSecret(password) == nil else {
            return try await self.user(withToken: password, for: exchange, deadline: deadline)
        }
        let address = exchange.request.remoteAddress.host
        let found = try await self.user(
            named: name, password: password, label: label, address: address,
            isFreshOnly: exchange.hasWaited, deadline: deadline)
        guard let session = found?.session else { return nil }
        exchange.requireCredential { deadline in
            // A transfer may take longer than the session that its password has opened.
            guard session.ends - self.environment.wallClock > PasswordSessions.expiryMargin else {
                return try await self.user(
                    named: name, password: password, label: label, address: address,
                    isFreshOnly: false, deadline: deadline) != nil
            }
            return try await self.session(
                session.token, in: session.user.slot, deadline: deadline)?
                .hasTwoFactor == false
        }
        return found
    }

    private func user(
        named name: String, password: String, label: String, address: String, isFreshOnly: Bool,
        deadline: Instant
    ) async throws(Refusal) -> SignedInUser? {
        let source = PasswordSessions.Source(
            user: UserName(name), network: ClientNetwork(address))
        let key = self.byPassword.key(of: password, from: source)
        try self.byPassword.admit(key, from: source, now: self.environment.now)
        // A remembered session may have been ended since.
        for _ in 0..<2 {
            let token = try await self.byPassword.known.fact(
                key, in: self.environment, deadline: deadline
            ) { () async throws(Refusal) -> String? in
                var signIn = SignIn(name: name, password: password, label: label, address: address)
                signIn.lifetimeSeconds = PasswordSessions.sessionSeconds
                signIn.scope = .allFiles
                let session = try await self.signIn(signIn, deadline: deadline)
                self.byPassword.verified(key, from: source)
                return session.token
            }
            guard let token, let slot = PersonalSecret(token)?.slot else { return nil }
            let found = try await self.session(
                SessionToken(of: token), in: slot, isFreshOnly: isFreshOnly, deadline: deadline)
            // Once two-factor authentication is on, the password alone opens nothing.
            if found?.hasTwoFactor == false { return found }
            self.byPassword.known.forget(key)
        }
        return nil
    }
}
