import Catalog
import ClusterClient
import Cryptography
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Wire

/// Signs users in, as the leader of their group. No other node can make a session.
final class SignInDesk: Sendable {
    private let attempts = Mutex(SignInAttempts())

    func answer(_ request: SignInRequest, on meta: MetaNode) async -> PeerAnswer {
        let (user, address) = (request.user, request.address)
        // A repeated code is a new guess, since the right one changes with time.
        let guess = request.code == nil ? GuessFingerprint(salted: request.passwordKey) : nil
        func forgive() { self.attempts.withLock { $0.forgive(user, at: address, guess: guess) } }
        // An attempt counts as failed until the password has proven right: many may come at once.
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
            return .refused(
                code: MetaCallRefusal.state, message: "the state cannot be read: \(error)")
        }
        let proof = SHA256.hash(request.passwordKey)
        guard let password = account?.password, ConstantTime.equal(proof, password.sha256) else {
            return Self.response(.wrongPassword)
        }
        var terms = SessionTerms()
        terms.scope = request.scope
        terms.isReauthentication = request.isReauthentication
        terms.origin = RequestOrigin(address: address, label: request.label)
        switch await self.proof(for: request, on: meta) {
        case .success(.some(let proof)): terms.proof = proof
        case .success(nil):
            // A client that doesn't know yet that it needs a code has guessed nothing.
            if request.code == nil { forgive() }
            return Self.response(.codeNeeded)
        case .failure(.none): break
        case .failure(.unreadable(let reason)):
            return .refused(code: MetaCallRefusal.state, message: reason)
        }
        // A code may have been used before, which only the command finds out.
        if terms.proof == nil { forgive() }
        var session = CreateUserSession(
            user: user, token: request.token, label: request.label,
            lifetimeSeconds: request.lifetimeSeconds, password: password.sha256)
        session.terms = terms
        let proposal = ProposeRequest(
            group: request.group, commands: [CatalogCommand(session).encoded])
        switch await meta.propose(proposal) {
        case .applied(_, let results):
            guard results.first?.read(as: CreateUserSession.Outcome.self) == .signedIn else {
                return Self.response(terms.proof == nil ? .wrongPassword : .codeNeeded)
            }
            if terms.proof != nil { forgive() }
            self.attempts.withLock { $0.succeeded(for: user, at: address) }
            return Self.response(.signedIn)
        case .refused(let refusal): return Self.response(.refused(refusal))
        case nil:
            return .refused(
                code: MetaCallRefusal.outcomeUnknown, message: "given up while undecided")
        }
    }

    private enum NoFactor: Error {
        /// The user has no second factor.
        case none
        case unreadable(String)
    }

    /// What the code proves; nil where it is missing or wrong.
    private func proof(
        for request: SignInRequest, on meta: MetaNode
    ) async -> Result<TwoFactorProof?, NoFactor> {
        let found = await meta.query(
            QueryRequest(
                group: request.group, freshness: .linearizable,
                query: AnyQuery(TwoFactorQuery(of: request.user))))
        guard case .success(.answer(let answer, _)) = found else {
            return .failure(.unreadable("the second factor can't be read: \(found)"))
        }
        guard let factor = answer.found(by: TwoFactorQuery.self) else { return .failure(.none) }
        guard let code = request.code else { return .success(nil) }
        do throws(UnwrapError) {
            return .success(
                try meta.secrets.proof(
                    code, of: request.user, by: factor, at: meta.environment.wallClock))
        } catch { return .failure(.unreadable("the second factor can't be opened: \(error)")) }
    }

    private static func response(_ answer: SignInAnswer) -> PeerAnswer {
        .response(PeerResponse(head: answer.encoded))
    }
}
