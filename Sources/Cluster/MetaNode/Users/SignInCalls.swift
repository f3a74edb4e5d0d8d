import Catalog
import ClusterClient
import Cryptography
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Wire

/// Signs users in on the leader of their group. No other node can create a session.
final class SignInCalls: Sendable {
    private let attempts = Mutex(SignInAttempts())

    func answer(_ request: SignInRequest, on meta: MetaNode) async -> PeerReply {
        // Checked first, so that a late attempt doesn't count as a guess.
        if meta.clock.hasPassed(request.deadline) { return Self.response(.refused(.timedOut)) }
        let (user, address) = (request.user, request.address)
        // A repeated code is a new guess, since the correct one changes over time.
        let guess = request.code == nil ? GuessFingerprint(salted: request.passwordKey) : nil
        func forgive() { self.attempts.withLock { $0.forgive(user, at: address, guess: guess) } }
        // Count the attempt as failed until it succeeds, since many may arrive at once.
        let wait = self.attempts.withLock {
            $0.begin(for: user, at: address, guess: guess, now: meta.environment.now)
        }
        if let wait {
            let seconds = UInt32(clamping: wait.components.seconds + 1)
            return Self.response(.tooManyAttempts(waitSeconds: seconds))
        }
        let found = await meta.query(
            QueryRequest(
                group: request.group, freshness: .linearizable,
                query: AnyQuery(UserQuery(user))))
        let account: User?
        switch found {
        case .success(.refused(let refusal)):
            forgive()
            return Self.response(.refused(refusal))
        case .success(.answer(.slotNotOwned, _)):
            forgive()
            return Self.response(.slotNotOwned)
        case .success(.answer(let answer, _)): account = answer.found(by: UserQuery.self)
        case .failure(let error):
            forgive()
            return Self.unavailable("cannot read the group's state: \(error)")
        }
        let proof = SHA256.hash(request.passwordKey)
        guard let password = account?.password, ConstantTime.equal(proof, password.sha256) else {
            return Self.response(.wrongPassword)
        }
        var terms = SessionTerms()
        terms.scope = request.scope
        terms.purpose = request.purpose
        terms.origin = RequestOrigin(address: address, label: request.label)
        switch await self.proof(for: request, on: meta) {
        case .success(.some(let proof)): terms.proof = proof
        case .success(nil):
            // A client that does not know yet that it needs a code is not guessing.
            if request.code == nil { forgive() }
            return Self.response(.codeNeeded)
        case .failure(.none): break
        case .failure(.unreadable(let reason)):
            forgive()
            return Self.unavailable(reason)
        }
        // Only the command can tell whether a code was used before, so keep counting until then.
        if terms.proof == nil { forgive() }
        if terms.proof == nil, request.requiresTwoFactor, account?.isDisabled == false {
            return Self.response(.twoFactorRequired)
        }
        return await self.createSession(request, password.sha256, terms, on: meta, forgive)
    }

    private func createSession(
        _ request: SignInRequest, _ passwordHash: [UInt8], _ terms: SessionTerms,
        on meta: MetaNode, _ forgive: () -> Void
    ) async -> PeerReply {
        var session = CreateUserSession(
            user: request.user, token: request.token, label: request.label,
            lifetimeSeconds: request.lifetimeSeconds, password: passwordHash)
        session.terms = terms
        let proposal = ProposeRequest(
            group: request.group, commands: [CatalogCommand(session).encoded])
        switch await meta.propose(proposal) {
        case .applied(_, let results):
            let result = results.first ?? .refused(.malformed)
            let outcome = result.read(as: CreateUserSession.Outcome.self)
            if outcome == .signInRefused {
                return Self.response(terms.proof == nil ? .wrongPassword : .codeNeeded)
            }
            // No other result says anything against the credentials.
            if terms.proof != nil { forgive() }
            if outcome == .signedIn {
                self.attempts.withLock { $0.succeeded(for: request.user, at: request.address) }
                return Self.response(.signedIn)
            }
            if case .slotNotOwned? = result.read(as: CommandRefusal.self) {
                return Self.response(.slotNotOwned)
            }
            return Self.unavailable("cannot create the session: \(result)")
        case .refused(let refusal): return Self.response(.refused(refusal))
        case nil:
            return .refused(
                code: MetaCallRefusal.outcomeUnknown,
                message: "cancelled before the outcome was known")
        }
    }

    private enum TwoFactorFailure: Error {
        /// The user has not enabled two-factor authentication.
        case none
        case unreadable(String)
    }

    /// Verifies the two-factor code. Succeeds with `nil` if it is missing or wrong.
    private func proof(
        for request: SignInRequest, on meta: MetaNode
    ) async -> Result<TwoFactorProof?, TwoFactorFailure> {
        let found = await meta.query(
            QueryRequest(
                group: request.group, freshness: .linearizable,
                query: AnyQuery(TwoFactorQuery(of: request.user))))
        // There is no result if the slot has moved since the user was read.
        guard case .success(.answer(let answer, _)) = found,
            let result = answer.result(of: TwoFactorQuery.self)
        else { return .failure(.unreadable("cannot read the user's two-factor settings")) }
        guard let factor = result.found else { return .failure(.none) }
        guard let code = request.code else { return .success(nil) }
        do throws(UnwrapError) {
            return .success(
                try meta.secrets.proof(
                    code, of: request.user, by: factor, at: meta.environment.wallClock))
        } catch { return .failure(.unreadable("cannot unwrap the two-factor secret: \(error)")) }
    }

    private static func response(_ answer: SignInResponse) -> PeerReply {
        .response(PeerResponse(head: answer.encoded))
    }

    /// Returns a refusal that the edge retries, and finally reports as 503.
    private static func unavailable(_ reason: String) -> PeerReply {
        .refused(code: MetaCallRefusal.state, message: reason)
    }
}
