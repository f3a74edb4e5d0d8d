import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives
import Synchronization
import Wire

/// Signs users in on the leader of their group. No other node can create a session.
final class SignInCalls: Sendable {
    private let attempts = Mutex(SignInAttempts())

    /// Checks the password and any two-factor code, and creates the session.
    ///
    /// Repeats of one password count as one guess, so a device with an old password doesn't delay
    /// the new one. `attempts` is only in memory, so the user's row tells a new leader from which
    /// networks they have signed in. A stranger's guesses don't delay sign-ins from those.
    func answer(_ request: SignInRequest, on meta: MetaNode) async throws -> SignInResponse {
        // Checked first, so that a late attempt doesn't count as a guess.
        if meta.clock.hasPassed(request.deadline) { throw GroupRefusal.timedOut }
        let (user, address) = (request.user, request.address)
        // A repeated code is a new guess, since the correct one changes over time.
        let guess = request.code == nil ? GuessDigest(salted: request.passwordKey) : nil
        func forgive() {
            self.attempts.withLock {
                $0.forgive(user, at: address, guess: guess, now: meta.environment.now)
            }
        }
        let account: User? = try await meta.read(UserQuery(user), of: request.group)
        let network = StableHash.of(ClientNetwork(address).text.utf8)
        if account?.networks.contains(network) == true {
            self.attempts.withLock { $0.recognize(user, at: address, now: meta.environment.now) }
        }
        // Count the attempt as failed until it succeeds, since many may arrive at once.
        let wait = self.attempts.withLock {
            $0.begin(for: user, at: address, guess: guess, now: meta.environment.now)
        }
        if let wait {
            let seconds = UInt32(clamping: wait.components.seconds + 1)
            return .tooManyAttempts(waitSeconds: seconds)
        }
        let proof = SHA256.hash(request.passwordKey)
        guard let password = account?.password, ConstantTime.equal(proof, password.sha256) else {
            return .wrongPassword
        }
        var options = Self.options(for: request)
        options.network = network
        let factor: TwoFactor?
        do {
            if let account, !account.isDisabled,
                try await !PasswordRule.allowsPassword(of: account, on: meta)
            {
                forgive()
                return .passwordsOff
            }
            factor = try await meta.read(TwoFactorQuery(of: user), of: request.group)
            if let factor, let code = request.code {
                options.proof = try meta.secrets.proof(
                    code, of: user, by: factor, at: meta.clock.time)
            }
        } catch {
            forgive()
            if error as? GroupRefusal == .busy { throw error }
            throw CallFailure("cannot read the user's sign-in settings: \(error)")
        }
        if factor != nil, options.proof == nil {
            // A client that does not know yet that it needs a code is not guessing.
            if request.code == nil { forgive() }
            return .codeNeeded
        }
        // Only the command can tell whether a code was used before, so keep counting until then.
        if options.proof == nil { forgive() }
        if options.proof == nil, request.requiresTwoFactor, account?.isDisabled == false {
            return .twoFactorRequired
        }
        return try await self.createSession(request, password.sha256, options, on: meta, forgive)
    }

    private static func options(for request: SignInRequest) -> SessionOptions {
        var options = SessionOptions()
        options.scope = request.scope
        options.purpose = request.purpose
        options.origin = RequestOrigin(address: request.address, label: request.label)
        return options
    }

    private func createSession(
        _ request: SignInRequest, _ passwordHash: [UInt8], _ options: SessionOptions,
        on meta: MetaNode, _ forgive: () -> Void
    ) async throws -> SignInResponse {
        var session = CreateUserSession(
            user: request.user, token: request.token, label: request.label,
            lifetimeSeconds: request.lifetimeSeconds, password: passwordHash)
        session.options = options
        let proposal = ProposeRequest(group: request.group, [CatalogCommand(session)])
        let result: CommandResult
        do { result = try await meta.commit(proposal).results.first ?? .refused(.malformed) } catch
        {
            if options.proof != nil, error as? GroupRefusal == .busy { forgive() }
            throw error
        }
        let outcome = result.read(as: CreateUserSession.Outcome.self)
        if outcome == .signInRefused {
            return options.proof == nil ? .wrongPassword : .codeNeeded
        }
        // No other result says anything against the credentials.
        if options.proof != nil { forgive() }
        if outcome == .signedIn {
            self.attempts.withLock {
                $0.succeeded(for: request.user, at: request.address, now: meta.environment.now)
            }
            return .signedIn
        }
        if case .slotNotOwned? = result.read(as: CommandRefusal.self) {
            throw GroupRefusal.slotNotOwned
        }
        throw CallFailure("cannot create the session: \(result)")
    }
}
