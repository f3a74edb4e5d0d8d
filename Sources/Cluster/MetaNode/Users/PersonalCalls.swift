import Catalog
import ClusterClient
import Cryptography
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Proposes commands that users ask for, after checking who asks.
struct PersonalCalls: Sendable {
    private let meta: MetaNode

    init(_ meta: MetaNode) { self.meta = meta }

    /// The time limit for asking another group about a session.
    private static let proofTimeout: Duration = .seconds(5)

    func answer(_ request: PersonalRequest) async throws(FormatError) -> PeerAnswer {
        let command = try CatalogCommand(decoding: request.command)
        let proof: PersonalProof?
        do throws(ClusterError) { proof = try await self.proof(by: request.secret) } catch {
            return .refused(
                code: MetaCallRefusal.state, message: "the session can't be checked: \(error)")
        }
        guard let proof, command.identity == nil, command.operation.isAllowed(to: proof) else {
            return .response(PeerResponse(head: PersonalAnswer.forbidden.encoded))
        }
        let proposal = ProposeRequest(group: request.group, commands: [request.command])
        guard let answer = await self.meta.propose(proposal) else {
            return .refused(
                code: MetaCallRefusal.outcomeUnknown, message: "given up while undecided")
        }
        return .response(PeerResponse(head: PersonalAnswer.decided(answer).encoded))
    }

    private func proof(by text: String) async throws(ClusterError) -> PersonalProof? {
        guard let secret = PersonalSecret(text),
            let token = SessionToken(sha256: SHA256.hash(Array(text.utf8)))
        else { return nil }
        guard secret.kind == .session else { return .secret(token) }
        let environment = self.meta.environment
        let signedIn = try await self.meta.cluster.query(
            UserSessionQuery(token, in: secret.slot),
            deadline: environment.now + Self.proofTimeout
        ).found
        // Whoever has a session for a few files must not become its user.
        guard let signedIn, signedIn.session.mayManageAccount else { return nil }
        return .session(signedIn, age: environment.wallClock - signedIn.session.authenticated)
    }
}
